package engine_test

import (
	"bytes"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxos/engine"
	"paxos/internal/lab/testutil/ensure"
)

// Users copy the machines of the examples. No command may make them panic, and no snapshot may change their state.
func TestTheMachinesOfTheExamplesSurviveAnyCommand(t *testing.T) {
	commands := []string{"", " 555-0100", "#position 7", "caf\xe9 1", "caf\xe8 2", "alice \xff", strings.Repeat("x", 40_000), "bob 555-0101", string(add(1))}
	for name, create := range map[string]func(*testing.T) (m engine.Machine, state func() any){
		"counter": func(*testing.T) (engine.Machine, func() any) {
			m := new(counter)
			return m, func() any { return *m }
		},
		"wordCount": func(*testing.T) (engine.Machine, func() any) {
			m := &wordCount{counts: map[string]uint64{}}
			return m, func() any { return *m }
		},
		"inventory": func(*testing.T) (engine.Machine, func() any) {
			m := &inventory{stock: map[string]int{}}
			return m, func() any { return *m }
		},
		"lease": func(*testing.T) (engine.Machine, func() any) {
			m := new(lease)
			return m, func() any { return *m }
		},
		"phoneBook": func(t *testing.T) (engine.Machine, func() any) {
			m, err := openPhoneBook(filepath.Join(t.TempDir(), "book.db"))
			ensure.NoError(t, err)
			t.Cleanup(func() { ensure.NoError(t, m.db.Close()) })
			return m, func() any {
				return []any{m.Applied(), m.get([]byte("caf\xe9")), m.get([]byte("alice")), m.get([]byte("bob"))}
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			m, state := create(t)
			restored, restoredState := create(t)
			for i, command := range commands {
				applyAt(t, m, uint64(i), []byte(command))
				var image bytes.Buffer
				ensure.NoError(t, m.Snapshot(&image))
				ensure.NoError(t, restored.Restore(&image))
				if got, want := fmt.Sprint(restoredState()), fmt.Sprint(state()); got != want {
					t.Fatalf("after %.20q, the restored state is %.99q, want %.99q", command, got, want)
				}
			}
		})
	}
}

// applyAt calls the method that the engine would.
func applyAt(t *testing.T, machine engine.Machine, index uint64, command []byte) {
	defer func() {
		if reason := recover(); reason != nil {
			t.Errorf("%.20q: panic: %v", command, reason)
		}
	}()
	switch m := machine.(type) {
	case engine.Batcher:
		m.ApplyBatch([]engine.Entry{{Index: index, Command: command, Time: time.Unix(int64(index), 0).UTC()}})
	case engine.Durable:
		m.ApplyAt(index, command)
		if got := m.Applied(); got != index+1 {
			t.Errorf("%.20q: the position is %d, want %d", command, got, index+1)
		}
	default:
		m.Apply(command)
	}
}
