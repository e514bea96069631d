package engine

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"paxos/internal/core/notes"
	"paxos/internal/lab/testutil/compat"
	"paxos/internal/node"
	"paxos/protocol"
)

// stamped is a Batcher whose state includes the time of each command.
type stamped struct {
	kept
	largest int // number of entries in a batch
}

func (s *stamped) ApplyBatch(entries []Entry) {
	s.largest = max(s.largest, len(entries))
	for i, e := range entries {
		s.registers.Apply(fmt.Append(bytes.Clone(e.Command), e.Index, e.Time.UnixNano()))
		entries[i].Result, s.position = e.Time, e.Index+1
	}
}

func (s *stamped) Restore(from io.Reader) error {
	s.position = 0
	return s.registers.Restore(from)
}

// startStamped starts a node with a machine, which is new if m is nil.
func startStamped(t *testing.T, n *testNode, m *stamped) *stamped {
	t.Helper()
	m = cmp.Or(m, &stamped{})
	n.machine, n.options.Machine = &m.registers, m
	must(t, n.startWithOptions())
	return m
}

// timeOf proposes a command, and returns its time.
func timeOf(t *testing.T, n *testNode) time.Time {
	t.Helper()
	result, err := n.Propose(patient(t), []byte("x"))
	must(t, err)
	return result.(time.Time)
}

// appendRaw appends commands that no time note precedes.
func appendRaw(t *testing.T, n *testNode, count int) {
	t.Helper()
	_, err := n.List().Append(patient(t), slices.Repeat([][]byte{make([]byte, 100)}, count))
	must(t, err)
	must(t, n.Read(patient(t)))
}

func TestABatchHasTheCommandsThatWaited(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := longer(newNodes(t, 1))[0]
		m := startStamped(t, n, nil)
		before := time.Now()
		if at := timeOf(t, n); at.Before(before) || at.After(time.Now()) {
			t.Errorf("the first command was proposed at %v, but has the time %v", before, at)
		}
		var pending []Pending
		n.Look(func() { // holds up the machine; each command has a decision of its own
			for i := range 10 {
				p, err := n.BeginContext(patient(t), []byte{byte(i)})
				must(t, err)
				must(t, n.List().Barrier(patient(t)))
				pending = append(pending, p)
			}
		})
		for _, p := range pending {
			if result, err := p.Wait(patient(t)); err != nil || result.(time.Time).Before(before) {
				t.Errorf("result %v, %v", result, err)
			}
		}
		_, err := n.Propose(patient(t), longCommand(0, 3*MaxCommand))
		must(t, err)
		n.Look(func() {
			if m.largest < 2 || m.Count != 12 {
				t.Errorf("%d commands, at most %d in a batch", m.Count, m.largest)
			}
		})
	})
}

// No time note follows the first command, so each node must find the time in its image or its list.
func TestTimeTermAndMetadataSurviveRestartsAndImages(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := newNodes(t, 2)
		first, late := nodes[0], nodes[1]
		first.options.Peers, first.options.CheckpointBytes = nil, 64<<10
		m := startStamped(t, first, nil)
		timeOf(t, first)
		must(t, first.SetMetadata(patient(t), "http://first"))
		_, err := first.Term(patient(t))
		must(t, err)
		want := *first.notes.Load()
		check := func(when string, n *testNode) {
			t.Helper()
			appendRaw(t, n, 1)
			got := n.notes.Load()
			if got.Nanos != want.Nanos || got.Term < want.Term || n.Metadata(1) != "http://first" {
				t.Errorf("%s: the state is %+v, want %+v", when, got, want)
			}
		}
		restart := func(when string, m *stamped) {
			t.Helper()
			first.stop()
			startStamped(t, first, m)
			check(when, first)
		}
		restart("from the list", m)
		var copies []*stamped
		for range 3 {
			appendRaw(t, first, 1100)
			must(t, first.TakeImage(patient(t)))
			appendRaw(t, first, 1)
			first.Look(func() { copies = append(copies, &stamped{kept: *m.copy()}) })
		}
		restart("from the newest image", m)
		restart("from the image before", copies[1])
		restart("from before all images", copies[0])
		restart("with an empty machine", nil)

		must(t, first.AddMember(patient(t), late.options.Self))
		late.options.Init, late.options.Join = false, true
		startStamped(t, late, nil)
		check("on a new member", late)
		agree(t, nodes, look(t, first).Count)
	})
}

func TestACommandOfADeposedLeaderIsNotApplied(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 2)
		must(t, nodes[0].Transfer(patient(t), 1))
		time.Sleep(time.Second) // the members learn each other's versions
		old, err := nodes[0].Term(patient(t))
		must(t, err)
		_, err = nodes[0].ProposeInTerm(patient(t), old, []byte("in time"))
		must(t, err)
		must(t, nodes[1].Transfer(patient(t), 2))
		eventually(t, "the old term ends unasked", func() bool { return nodes[1].notes.Load().Term > old })
		term, err := nodes[1].Term(patient(t))
		if err != nil || term <= old {
			t.Fatalf("term %d follows term %d: %v", term, old, err)
		}
		// The second call is one that was in flight while the leader changed.
		_, refused := nodes[0].ProposeInTerm(patient(t), old, []byte("late"))
		_, forwarded := nodes[0].proposeNote(patient(t), notes.Fenced(old, []byte("late")))
		for _, err := range []error{refused, forwarded} {
			if !errors.Is(err, ErrNotLeader) || !errors.Is(err, ErrNotDone) {
				t.Errorf("a command of term %d in term %d: %v", old, term, err)
			}
		}
		agree(t, nodes, 1)
	})
}

func TestWatchersLearnOfMembersAndTheirMetadata(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 2)
		news := nodes[0].WatchMembers(patient(t))
		await := func(what string, holds func([]Member) bool) {
			t.Helper()
			for members := range news {
				if holds(members) {
					return
				}
			}
			t.Fatalf("no news that %s", what)
		}
		await("there are two members", func(m []Member) bool { return len(m) == 2 })
		must(t, nodes[1].SetMetadata(patient(t), "http://second"))
		await("the value is set", func([]Member) bool { return nodes[0].Metadata(2) == "http://second" })
		must(t, nodes[0].RemoveMember(patient(t), 2))
		await("the member is gone", func(m []Member) bool { return len(m) == 1 && nodes[0].Metadata(2) == "" })
	})
}

func TestCommandsHaveATimeWhileAFounderHasNeverRun(t *testing.T) {
	for name, propose := range map[string]func(*testNode) (any, error){
		"Propose": func(n *testNode) (any, error) { return n.Propose(patient(n.t), nil) },
		"BeginContext": func(n *testNode) (any, error) {
			pending, err := n.BeginContext(patient(n.t), nil)
			must(n.t, err)
			return pending.Wait(patient(n.t))
		},
	} {
		t.Run(name, simulated(func(t *testing.T) {
			nodes := newNodes(t, 3)
			startStamped(t, nodes[0], nil)
			startStamped(t, nodes[1], nil)
			began := time.Now()
			at, err := propose(nodes[0])
			must(t, err)
			if at.(time.Time).Before(began) {
				t.Errorf("the command has the time %v", at)
			}
			must(t, nodes[0].SetMetadata(patient(t), "v"))
			startStamped(t, nodes[2], nil)
			agree(t, nodes, 1)
		}))
	}
}

func TestACommandThatWaitsForItsTimeIsNotDoneWhenTheNodeStops(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := newNodes(t, 3)[0]
		startStamped(t, n, nil)
		e := n.Engine
		result := make(chan error)
		go func() {
			_, err := e.Propose(patient(t), nil)
			result <- err
		}()
		time.Sleep(time.Second)
		n.stop()
		if err := <-result; !errors.Is(err, ErrStopped) || !errors.Is(err, ErrNotDone) {
			t.Errorf("Propose: %v", err)
		}
	})
}

func TestNotesDoNotAllowAMemberWithoutAMachineToTrim(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := newNodes(t, 2)
		nodes[0].start()
		must(t, nodes[1].startWithOptions())
		must(t, nodes[0].SetMetadata(patient(t), "v"))
		propose(t, nodes[0], "needed")
		if _, err := nodes[1].List().Trim(patient(t), 1); !errors.Is(err, node.ErrUnsupported) {
			t.Errorf("Trim: %v", err)
		}
	})
}

func TestAStoppedNodeHasNoTerm(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := startCluster(t, 1)[0]
		eventually(t, "it has a term", func() bool { _, err := n.Term(patient(t)); return err == nil })
		n.stop()
		if term, err := n.Term(patient(t)); !errors.Is(err, ErrStopped) || !errors.Is(err, ErrNotDone) {
			t.Errorf("term %d, error %v", term, err)
		}
	})
}

func TestTheTimeAdvancesWhileCommandsAreRefused(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := newNodes(t, 2)
		startStamped(t, nodes[0], nil)
		startStamped(t, nodes[1], nil)
		eventually(t, "commands have a time", func() bool { return !timeOf(t, nodes[0]).IsZero() })
		nodes[1].stop()
		const moreThanMayWait = 20_000
		for range moreThanMayWait {
			nodes[0].Begin(nil)
		}
		time.Sleep(clockEvery)
		began := time.Now()
		pending, err := nodes[0].BeginContext(patient(t), nil)
		must(t, err)
		startStamped(t, nodes[1], nil)
		at, err := pending.Wait(patient(t))
		must(t, err)
		if at.(time.Time).Before(began) {
			t.Errorf("a command that began at %v has the time %v", began, at)
		}
	})
}

// setMuchMetadata fills some chunks with notes, and ends with the value "last".
func setMuchMetadata(t *testing.T, n *testNode) {
	const callers, calls = 128, 40
	ctx := patient(t)
	var all errgroup.Group
	all.SetLimit(callers)
	for range callers * calls {
		all.Go(func() error { return n.SetMetadata(ctx, strings.Repeat("m", 200)) })
	}
	must(t, all.Wait())
	must(t, n.SetMetadata(ctx, "last"))
}

func TestMetadataAloneIsCompacted(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*testNode){
		"in memory": (*testNode).start,
		"durable":   func(n *testNode) { n.startPositioned(&positioned{}) },
	} {
		t.Run(name, simulated(func(t *testing.T) {
			first, late := founderAndJoiner(t)
			nodes := often([]*testNode{first, late})
			start(first)
			propose(t, first, "a")
			for range 2 { // the second time, the position comes from a Restore
				from := first.Status().Length
				setMuchMetadata(t, first)
				first.stop()
				must(t, first.startWithOptions())
				if images := first.node.Images(); images.Kept*protocol.ChunkEntries <= from {
					t.Fatalf("the entries from %d on are kept: %+v", from, images)
				}
			}
			must(t, first.AddMember(patient(t), late.options.Self))
			start(late)
			propose(t, late, "b")
			agree(t, nodes, 2)
			if got := late.Metadata(1); got != "last" {
				t.Errorf("metadata %q", got)
			}
		}))
	}
}

func TestThePositionInAnImageOfFormat12IsRead(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := &testNode{t: t, options: Options{Dir: filepath.Join(compat.Unpack(t, "positioned"), "node"), Self: "127.77.0.1:5004"}}
		n.stopAtEnd()
		m := &positioned{}
		n.startPositioned(m)
		if count := propose(t, n, "b"); count != 2 || m.restores.Load() != 1 || n.Metadata(1) != "last" {
			t.Errorf("%d commands, %d restores, metadata %q", count, m.restores.Load(), n.Metadata(1))
		}
	})
}
