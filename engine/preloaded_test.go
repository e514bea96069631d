package engine

import (
	"encoding/binary"
	"errors"
	"io"
	"strings"
	"testing"
)

func TestPreloadedRefusesTheStoreOfATrialStart(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := startCluster(t, 1)[0]
		propose(t, n, "trial")
		n.stop()
		n.options.Preloaded = true
		for _, n.options.Init = range []bool{true, false} {
			if err := n.tryStart(); !errors.Is(err, ErrWrongStore) {
				t.Fatalf("with Init %v: %v", n.options.Init, err)
			}
		}
		n.options.Preloaded = false
		n.start()
		agree(t, []*testNode{n}, 1)
	})
}

func TestAllNodesOfAPreloadedClusterMayKeepTheOption(t *testing.T) {
	simulate(t, func(t *testing.T) {
		loaded := &registers{}
		loaded.Apply([]byte("loaded"))
		first := startAnywhere(t, loaded, Options{Init: true, Preloaded: true})
		late := startAnywhere(t, &registers{}, Options{Peers: []string{first.Address()}, JoinLater: true, Preloaded: true})
		must(t, first.AddMember(patient(t), late.Address()))
		propose(t, late, "later")
		nodes := []*testNode{first, late}
		stopAll(nodes)
		startAll(nodes)
		agree(t, nodes, 2)
	})
}

// positioned is a Durable machine whose snapshots include its position.
type positioned struct{ kept }

func (p *positioned) Snapshot(w io.Writer) error {
	return errors.Join(binary.Write(w, binary.BigEndian, p.position), p.registers.Snapshot(w))
}

func (p *positioned) Restore(from io.Reader) error {
	return errors.Join(binary.Read(from, binary.BigEndian, &p.position), p.registers.Restore(from))
}

func (n *testNode) startPositioned(m *positioned) {
	n.t.Helper()
	n.machine = &m.registers
	n.options.Machine = m
	must(n.t, n.startWithOptions())
}

// founderAndJoiner returns two nodes that are not started.
func founderAndJoiner(t *testing.T) (founder, joiner *testNode) {
	nodes := newNodes(t, 2)
	nodes[0].options.Peers = nil
	nodes[1].options.Init = false
	nodes[1].options.Join = true
	return nodes[0], nodes[1]
}

func TestAPreloadedDurableMachineContinuesAboveItsPosition(t *testing.T) {
	simulate(t, func(t *testing.T) {
		for _, position := range []uint64{7, 2048, 5_000_000_001} {
			first, late := founderAndJoiner(t)
			m := &positioned{}
			m.ApplyAt(position-1, []byte("migrated"))
			first.options.Machine = m
			if err := first.startWithOptions(); !errors.Is(err, ErrMachine) || !strings.Contains(err.Error(), "Preloaded") {
				t.Errorf("without Preloaded: %v", err)
			}
			first.options.Preloaded = true
			first.startPositioned(m)
			first.stop()
			first.startPositioned(m)
			propose(t, first, "new")
			must(t, first.AddMember(patient(t), late.options.Self))
			late.startPositioned(&positioned{})
			agree(t, []*testNode{first, late}, 2)
			if m.position <= position {
				t.Errorf("the position went from %d to %d", position, m.position)
			}
		}
	})
}

func TestAnImpossiblePreloadedPositionIsRefused(t *testing.T) {
	simulate(t, func(t *testing.T) {
		_, err := Start(patient(t), Options{Dir: t.TempDir(), Self: "127.0.0.1:0", Init: true, Preloaded: true, Machine: &kept{position: 1 << 63}})
		if !errors.Is(err, ErrMachine) || strings.Contains(err.Error(), "remove") {
			t.Errorf("error %v", err)
		}
	})
}
