package recovery

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"paxos/internal/sys/input"
	"paxos/server/listclient"
	"paxos/server/value"
)

// expiredTarget fails all appends.
type expiredTarget struct{ slowTarget }

func (*expiredTarget) AppendIn(context.Context, uint64, uint64, []value.Value) ([]uint64, error) {
	return nil, listclient.ErrExpired
}

func TestAnImportReadsAheadInAFileButDoesNotWaitForAPipe(t *testing.T) {
	const group = requestsPerSave * importBatch
	lines := strings.Repeat("1\n", group)
	path := filepath.Join(t.TempDir(), "values")
	must(t, os.WriteFile(path, []byte(lines+lines), 0o644))
	file, err := os.Open(path)
	must(t, err)
	defer file.Close()
	synctest.Test(t, func(t *testing.T) { // it fails at a deadlock
		silent, _ := io.Pipe()
		for want, in := range map[uint64]io.Reader{2 * group: input.Watched{Reader: file}, group: io.MultiReader(strings.NewReader(lines), silent)} {
			j, err := LoadJournal(filepath.Join(t.TempDir(), "journal"), "cluster")
			must(t, err)
			m := Import{In: in, Journal: j, Target: new(expiredTarget)}
			if err := m.Run(t.Context()); !errors.Is(err, listclient.ErrExpired) || m.lines.line != want || j.Done != 0 || j.Ahead != group {
				t.Errorf("%v after %d lines, want %d; the journal: %+v", err, m.lines.line, want, j)
			}
			must(t, j.Close())
		}
	})
}

func TestTheShortcutForExportedLinesChangesNoResult(t *testing.T) {
	for _, index := range []string{"0", "7", "07", "", "-1", "+1", "1.0", `"1"`, " 1", "18446744073709551616", `1,"x":2`} {
		for _, rest := range []string{"1}", ` {"a": [1]} }`, "}", "1", "1}}", `1,"value":2}`, `1,"x":2}`, `"}`, `",\"value\":"}`, `{"value":1}`} {
			line := []byte(`{"index":` + index + `,"value":` + rest)
			text, wantErr := input.Unwrap(line)
			want, _ := value.Parse(string(text))
			l := valueLines{firstObject: 1, wrapped: true}
			if got, err := l.parse(line); got != want || (err == nil) != (wantErr == nil) {
				t.Errorf("%s: %v, %v; want %v, %v", line, got, err, want, wantErr)
			}
		}
	}
}

func TestAnImportReportsWhatItFindsInTheLinesThatItReadsAhead(t *testing.T) {
	const group = requestsPerSave * importBatch
	path := filepath.Join(t.TempDir(), "values")
	must(t, os.WriteFile(path, []byte(strings.Repeat("1\n", group)+`{"index":0,"value":2}`+"\nwrong\n3\n"), 0o644))
	file, err := os.Open(path)
	must(t, err)
	defer file.Close()
	j, err := LoadJournal(path+".import", "cluster")
	must(t, err)
	defer j.Close()
	synctest.Test(t, func(t *testing.T) {
		var wrappers []uint64
		in := input.Watched{Reader: file, Unwrapping: func(line uint64) { wrappers = append(wrappers, line) }}
		m := Import{In: in, Journal: j, Target: new(slowTarget)}
		err := m.Run(t.Context())
		if !strings.Contains(fmt.Sprint(err), fmt.Sprint("line ", group+2)) || j.Complete || j.Done != group+1 || !slices.Equal(wrappers, []uint64{group + 1}) {
			t.Errorf("%v; the first wrapper in lines %v; the journal: %+v", err, wrappers, j)
		}
	})
}
