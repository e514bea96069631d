package recovery

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"paxos/internal/input"
	"paxos/server/listclient"
	"paxos/server/value"
)

// slowLines is a file with 100 lines every millisecond.
type slowLines struct{ begun, ended atomic.Int64 }

func (s *slowLines) Read(b []byte) (int, error) {
	s.begun.Add(1)
	defer s.ended.Add(1)
	time.Sleep(time.Millisecond)
	return copy(b, strings.Repeat("1\n", 100)), nil
}

// brokenTarget fails an append after some time.
type brokenTarget struct {
	slowTarget
	meanwhile func()
}

func (b *brokenTarget) AppendIn(context.Context, uint64, uint64, []value.Value) ([]uint64, error) {
	b.meanwhile()
	return nil, listclient.ErrExpired
}

func TestAnImportReadsWhileItAppendsButNotAfterItHasFailed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j, err := LoadJournal(filepath.Join(t.TempDir(), "journal"), "cluster")
		must(t, err)
		defer j.Close()
		var in slowLines
		var before, after int64
		m := Import{In: &in, Journal: j, Target: &brokenTarget{meanwhile: func() {
			before = in.ended.Load()
			time.Sleep(10*time.Millisecond + time.Microsecond)
			after = in.begun.Load()
		}}}
		err = m.Run(t.Context())
		if !errors.Is(err, listclient.ErrExpired) || after-before != 11 || in.begun.Load() != after || in.ended.Load() != after {
			t.Errorf("%v; reads %d to %d during the append, and %d of %d have ended", err, before, after, in.ended.Load(), in.begun.Load())
		}
		if j.Done != 0 || j.Ahead != requestsPerSave*importBatch || j.Complete {
			t.Errorf("the journal: %+v", j)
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
