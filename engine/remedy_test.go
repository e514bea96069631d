package engine

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/folder/datadir"
)

// logText collects a log, which can be read while its node runs.
type logText struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *logText) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(line)
}

func (l *logText) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// recordLog collects the log of the next starts.
func (n *testNode) recordLog() *logText {
	log := new(logText)
	n.options.Log = hclog.New(&hclog.LoggerOptions{Output: log})
	return log
}

// harms make the store of a stopped node unusable.
var harms = map[string]func(*testNode){
	"lost":          func(n *testNode) { must(n.t, os.RemoveAll(n.options.Dir)) },
	"identity lost": func(n *testNode) { must(n.t, os.Remove(filepath.Join(n.options.Dir, datadir.Identity))) },
	"damaged":       func(n *testNode) { n.garble(datadir.Database) },
	"outdated":      func(n *testNode) { n.mark(datadir.Outdated) },
}

// wantProgramsRemedy checks that a text has the remedy for a program, and none for list servers.
func wantProgramsRemedy(t *testing.T, text string) {
	t.Helper()
	if !strings.Contains(text, "RemoveMember, AddMember") || strings.Contains(text, "repair rebuild") || strings.Contains(text, "--init") {
		t.Errorf("the remedy does not fit a program: %s", text)
	}
}

func TestAProgramCanFollowTheRemedyForItsStore(t *testing.T) {
	for name, harm := range harms {
		t.Run(name, simulated(func(t *testing.T) {
			nodes := startCluster(t, 3)
			propose(t, nodes[0], "a")
			agree(t, nodes, 1)
			n := nodes[2]
			n.stop()
			harm(n)
			n.options.Init = false
			err := n.tryStart()
			if !needsRebuild(err) {
				t.Fatalf("Start: %v", err)
			}
			wantProgramsRemedy(t, err.Error())

			must(t, nodes[0].RemoveMember(patient(t), 3))
			must(t, nodes[0].AddMember(patient(t), n.options.Self))
			must(t, os.RemoveAll(n.options.Dir))
			n.options.Join = true
			n.start()
			agree(t, nodes, 1)
		}))
	}
}

func TestAnEngineThatEndsNamesTheRemedyForAProgram(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := newNodes(t, 1)[0]
		log := n.recordLog()
		n.start()
		n.node.Fail(datadir.Outdated.Err(n.options.Dir, 0))
		err := n.awaitEnd()
		if !errors.Is(err, ErrDamaged) {
			t.Fatal(err)
		}
		wantProgramsRemedy(t, err.Error())
		wantProgramsRemedy(t, log.String())
	})
}

func TestAnEngineThatCanRebuildItsStoreAdvisesAnotherStart(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := newNodes(t, 1)[0]
		n.options.AutoRebuild = true
		log := n.recordLog()
		n.start()
		n.node.Fail(datadir.Outdated.Err(n.options.Dir, 0))
		for _, text := range []string{n.awaitEnd().Error(), log.String()} {
			if !strings.Contains(text, "start it again") || strings.Contains(text, "RemoveMember") {
				t.Errorf("the remedy does not fit: %s", text)
			}
		}
	})
}

func TestAnAutomaticRebuildAdvisesNoManualOne(t *testing.T) {
	for name, harm := range harms {
		t.Run(name, simulated(func(t *testing.T) {
			nodes := startRebuilding(t, newNodes(t, 3), 1)
			stopAll(nodes)
			n := nodes[2]
			harm(n)
			n.options.Init = false
			log := n.recordLog()
			waited := n.tryStart() // in vain, because the others are down
			if !needsRebuild(waited) {
				t.Fatalf("Start: %v", waited)
			}
			startAll(nodes)
			n.stop()
			text := waited.Error() + "\n" + log.String()
			if !strings.Contains(text, "rebuilding the store") || !strings.Contains(text, "waits for a majority") {
				t.Errorf("a line is missing:\n%s", text)
			}
			for _, advice := range []string{"--init", "Options.Init", "repair rebuild", "RemoveMember"} {
				if strings.Contains(text, advice) {
					t.Errorf("it advises %s:\n%s", advice, text)
				}
			}
		}))
	}
}

func TestARefusedRebuildAdvisesInitOnlyWithoutPeers(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startRebuilding(t, newNodes(t, 3), 1)
		removed, alone := nodes[2], newNodes(t, 1)[0]
		removed.stop()
		must(t, nodes[0].RemoveMember(patient(t), 3))
		for n, want := range map[*testNode]bool{removed: false, alone: true} {
			harms["lost"](n)
			n.options.Init = false
			n.options.AutoRebuild = true
			if err := n.tryStart(); !errors.Is(err, ErrNoStore) || strings.Contains(err.Error(), "Options.Init") != want {
				t.Errorf("with %d peers: %v", len(n.options.Peers), err)
			}
		}
	})
}
