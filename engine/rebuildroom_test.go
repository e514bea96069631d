package engine

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"paxos/internal/folder/rebuilds"
	"paxos/internal/lab/testutil/size"
)

// A copy takes more space than its source, and a part of it is still in memory when the node has caught up.
func TestATightVolumeNeverStopsTheCluster(t *testing.T) {
	t.Parallel()
	const reserve = 16 << 20
	for _, joins := range []bool{false, true} {
		for room := int64(6 << 20); room <= 22<<20; room += size.Pick[int64](8<<20, 4<<20) {
			t.Run(fmt.Sprint(joins, room>>20), simulated(func(t *testing.T) {
				nodes := startRebuilding(t, newNodes(t, 3), 1)
				for i := range 500 {
					propose(t, nodes[0], string(longCommand(byte(i), 10_000)))
				}
				n := nodes[2]
				wipe(t, nodes[2:])
				if joins {
					must(t, nodes[0].node.RenewMember(patient(t), 3))
					n.options.Init, n.options.Join = false, true
				}
				n.options.ReserveBytes = reserve
				volumeOf(n.options.Dir).Resize(reserve + room)
				if err := n.tryStart(); errors.Is(err, rebuilds.ErrNoRoom) && room < 22<<20 {
					return
				} else if err != nil {
					t.Fatal(err)
				}
				time.Sleep(5 * time.Second)
				propose(t, nodes[0], "x")
				if !joins && !n.Status().Self.Voter {
					t.Error("the rebuild has cost a voter")
				}
			}))
		}
	}
}
