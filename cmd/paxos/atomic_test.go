package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/local/servers"
	"paxos/server/listclient"
	"paxos/server/value"
)

func TestEveryKindOfValueSurvivesExportAndImport(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s, other := serve(t, servers.Options{Count: 1}), serve(t, servers.Options{Count: 1})
		values := []string{`-1.50`, `null`, `{"value":1}`, `{"z":[true],"a":1e400}`, `"text"`, `7`}
		for i, v := range values {
			s.says(fmt.Sprintln(i), "append", s.File(), v, "--if-length", fmt.Sprint(i), "--quiet")
		}
		ends(t, cli.ExitRefused, "the length of the list was 6", "append", s.File(), "8", "--if-length", "5")
		ends(t, cli.ExitUsage, "use --string", "append", s.File(), "{a}")
		s.says("["+strings.Join(values, ", ")+", []]\n", "append", s.File(), "[\n]")
		want := strings.Join(values, "\n") + "\n[]\n"
		s.says(want, "list", s.File())
		if v, err := s.largeClient().Get(s.ctx, 1); err != nil || v.String() != "null" {
			t.Errorf("entry 1 is %s, %v", v, err)
		}

		file := filepath.Join(t.TempDir(), "list.ndjson")
		s.paxos("export", s.File(), "--out", file)
		other.paxos("import", other.File(), file, "--format", "json")
		other.says(want, "list", other.File())
		ok(t, os.WriteFile(file+"2", []byte(`{"value": 1}`), 0o644))
		other.paxos("import", other.File(), file+"2", "--format", "values")
		other.says(want+`{"value":1}`+"\n", "list", other.File())
	})
}

func TestOfRivalsAtAllServersExactlyOneWins(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := serve(t, servers.Options{Count: 3, Args: []string{"--max-value", "4MiB"}})
		var clients []*listclient.Client
		for _, address := range s.Addresses() {
			c, err := listclient.New(listclient.Config{Servers: []string{address}, Dial: s.dialer(), MaxValue: 1 << 20})
			ok(t, err)
			defer c.Close()
			clients = append(clients, c)
		}
		// A large value has more entries than one, and the others fill several instances.
		batch := []value.Value{value.String(strings.Repeat("L", 40_000))}
		for range 59 {
			batch = append(batch, value.String(strings.Repeat("x", 15_000)))
		}
		for length := uint64(0); length < 180; length += 60 {
			var wins atomic.Int32
			var rivals sync.WaitGroup
			for _, c := range clients {
				rivals.Go(func() {
					first, err := c.AppendIf(s.ctx, length, batch...)
					failed, _ := errors.AsType[*listclient.Error](err)
					switch {
					case err == nil && first == length:
						wins.Add(1)
					case !errors.Is(err, listclient.ErrConditionFailed) || !errors.Is(err, listclient.ErrNotDone) || failed.Length != length+60:
						t.Errorf("at length %d: index %d, %v", length, first, err)
					}
				})
			}
			if rivals.Wait(); wins.Load() != 1 {
				t.Fatalf("%d rivals have won at length %d", wins.Load(), length)
			}
		}
		batch = slices.Repeat(batch, 5) // nearly the limit of a body
		if first, err := clients[0].AppendAtomic(s.ctx, batch...); err != nil || first != 180 {
			t.Errorf("index %d, %v", first, err)
		}
		if last, err := clients[1].Get(s.ctx, 479); err != nil || last != batch[299] {
			t.Errorf("the last value has %d bytes: %v", len(last.String()), err)
		}
	})
}
