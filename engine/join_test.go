package engine

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"
)

// startAnywhere starts a node on a free port.
func startAnywhere(t *testing.T, m *registers, o Options) *testNode {
	t.Helper()
	o.Dir, o.Self, o.Machine = t.TempDir(), "127.0.0.1:0", m
	e, err := Start(patient(t), o)
	must(t, err)
	o.Self = e.Address()
	n := &testNode{t: t, options: o, Engine: e, machine: m}
	n.stopAtEnd()
	return n
}

func TestANodeStartsAndIsAddedLater(t *testing.T) {
	simulate(t, func(t *testing.T) {
		first := startAnywhere(t, &registers{}, Options{Init: true})
		propose(t, first, "before")
		late := startAnywhere(t, &registers{}, Options{Peers: []string{first.Address()}, JoinLater: true})
		read := make(chan error)
		go func() { read <- late.Read(patient(t)) }()
		must(t, first.AddMember(patient(t), late.Address()))
		must(t, <-read)
		propose(t, late, "after")
		late.stop()
		late.start() // it has a store
		if late.ID() != 2 {
			t.Errorf("the node has the id %d", late.ID())
		}
		agree(t, []*testNode{first, late}, 2)
	})
}

// It finds a method that uses the node without ready or hasJoined.
func TestEveryMethodWorksBeforeTheNodeHasJoined(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := startAnywhere(t, &registers{}, Options{Peers: freeAddresses(t, 1), JoinLater: true})
		wantOutcomes(t, "before the node has joined", n.Engine)
		for _, receiver := range []reflect.Value{reflect.ValueOf(n.Engine), reflect.ValueOf(n.List())} {
			for i := range receiver.NumMethod() {
				if name := receiver.Type().Method(i).Name; name == "Stop" || name == "Shutdown" {
					continue
				}
				ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
				method := receiver.Method(i)
				var arguments []reflect.Value
				for parameter := range method.Type().Ins() {
					switch parameter {
					case reflect.TypeFor[context.Context]():
						arguments = append(arguments, reflect.ValueOf(ctx))
					case reflect.TypeFor[func()]():
						arguments = append(arguments, reflect.ValueOf(func() {}))
					default:
						arguments = append(arguments, reflect.Zero(parameter))
					}
				}
				for _, result := range method.Call(arguments) {
					if handler, ok := result.Interface().(http.Handler); ok {
						handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/?consistency=local", nil))
					}
				}
				cancel()
			}
		}
		must(t, n.Stop())
	})
}

func TestANodeThatCannotJoinEnds(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 2)
		late := startAnywhere(t, &registers{}, Options{Peers: nodes[0].options.Peers, JoinLater: true})
		_, err := nodes[0].AddMemberAs(patient(t), late.Address(), KindWitness)
		must(t, err)
		<-late.Done()
		if !errors.Is(late.Err(), ErrNotMember) {
			t.Errorf("a full node that was added as a witness: %v", late.Err())
		}
	})
}

func TestNodesThatJoinGetThePreloadedState(t *testing.T) {
	simulate(t, func(t *testing.T) {
		loaded := &registers{}
		for key := range byte(40) { // several pieces
			loaded.Apply(longCommand(key, MaxCommand))
		}
		first := startAnywhere(t, loaded, Options{Init: true, Preloaded: true})
		propose(t, first, "after the start")
		late := startAnywhere(t, &registers{}, Options{Peers: []string{first.Address()}, JoinLater: true})
		must(t, first.AddMember(patient(t), late.Address()))
		agree(t, []*testNode{first, late}, 41)
		first.stop()
		first.start() // with an empty machine, and the same options
		agree(t, []*testNode{first, late}, 41)
	})
}

func TestAPreloadedStateThatCannotBeWrittenLeavesNoStore(t *testing.T) {
	simulate(t, func(t *testing.T) {
		o := newNodes(t, 1)[0].options
		machine := &registers{}
		machine.broken.Store(true)
		o.Machine, o.Preloaded, o.Mount = machine, true, true
		if _, err := Start(patient(t), o); !errors.Is(err, errBroken) {
			t.Errorf("Start: %v", err)
		}
		if left, err := os.ReadDir(o.Dir); err != nil || len(left) > 0 {
			t.Errorf("it has left %v, %v", left, err)
		}
	})
}

func TestANodeWithoutPeersJoinsTheClusterThatAddsIt(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 2)
		propose(t, nodes[0], "before")
		late := startAnywhere(t, &registers{}, Options{JoinLater: true})
		must(t, nodes[0].AddMember(patient(t), late.Address()))
		propose(t, late, "after")
		late.stop()
		late.start()
		votes(t, nodes[0], late.Address())
		agree(t, append(nodes, late), 2)
	})
}

// logLines is a log that passes on its lines, and drops them while its channel is full.
type logLines chan string

func (l logLines) Write(line []byte) (int, error) {
	select {
	case l <- string(line):
	default:
	}
	return len(line), nil
}

func TestAWaitingNodeLogsAnUnreachablePeer(t *testing.T) {
	simulate(t, func(t *testing.T) {
		lines := make(logLines, 1)
		peers := freeAddresses(t, 1)
		startAnywhere(t, &registers{}, Options{Peers: peers, JoinLater: true, Logger: slog.New(slog.NewTextHandler(lines, nil))})
		eventually(t, "it logs a line", func() bool { return len(lines) > 0 })
		if line := <-lines; !strings.Contains(line, "WARN") || !strings.Contains(line, peers[0]) {
			t.Errorf("logged %q", line)
		}
	})
}
