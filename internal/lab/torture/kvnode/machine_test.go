package main

import (
	"testing"
	"time"

	"paxos/engine"
)

func TestTheMachinePanicsAtABrokenPromise(t *testing.T) {
	now := time.Unix(100, 0)
	fenced := []byte(`{"Fence": {"Term": 5, "Node": 1}}`)
	for name, e := range map[string]engine.Entry{
		"an index twice":        {Index: 7, Time: now, Command: fenced},
		"time goes back":        {Index: 8, Time: now.Add(-1), Command: fenced},
		"an earlier term":       {Index: 8, Time: now, Command: []byte(`{"Fence": {"Term": 4, "Node": 1}}`)},
		"two nodes in one term": {Index: 8, Time: now, Command: []byte(`{"Fence": {"Term": 5, "Node": 2}}`)},
		"a part of a command":   {Index: 8, Time: now, Command: fenced[:10]},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(0)
			m.applyEntry(engine.Entry{Index: 6, Time: now, Command: fenced})
			m.applyEntry(engine.Entry{Index: 7, Time: now, Command: fenced})
			defer func() {
				if recover() == nil {
					t.Error("it was applied")
				}
			}()
			m.applyEntry(e)
		})
	}
}
