package engine

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/discovery"
	"paxos/internal/folder/datadir"
	"paxos/internal/folder/diskread"
	"paxos/internal/folder/rebuilds"
	"paxos/internal/lab/testbed"
	"paxos/internal/lab/testutil/baddisk"
	"paxos/internal/lab/testutil/needs"
	"paxos/storage"
	"paxos/vfs"
)

// These tests make the folder fail with locks and with files of the wrong type. Permissions would not stop root.

func (n *testNode) path(name string) string { return filepath.Join(n.options.Dir, name) }

// lockFolder holds the lock of a stopped node's folder, as another process would, until the test ends.
func (n *testNode) lockFolder() {
	lock, err := vfs.OS{}.Lock(n.path(datadir.Lock))
	must(n.t, err)
	n.t.Cleanup(func() { must(n.t, lock.Close()) })
}

// replaceByFile puts an empty file in the place of a folder.
func replaceByFile(path string) error {
	return errors.Join(os.RemoveAll(path), os.WriteFile(path, nil, 0o644))
}

// replaceByFolder puts a folder in the place of a file, which then cannot be read, written or removed.
func replaceByFolder(path string) error {
	return errors.Join(os.RemoveAll(path), os.MkdirAll(filepath.Join(path, "content"), 0o755))
}

// hookedConn calls a hook before it writes a text. An error of the hook fails the write.
type hookedConn struct {
	net.Conn
	text string
	hook func() error
}

func (c hookedConn) Write(data []byte) (int, error) {
	if bytes.Contains(data, []byte(c.text)) {
		if err := c.hook(); err != nil {
			return 0, err
		}
	}
	return c.Conn.Write(data)
}

// beforeRequest makes the next starts call a hook before they ask a peer for a kind of help, such as "renew".
func (n *testNode) beforeRequest(kind string, hook func() error) {
	n.options.Dial = func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := n.dial(ctx, address)
		if err != nil {
			return nil, err
		}
		return hookedConn{Conn: conn, text: `"` + kind + `":`, hook: hook}, nil
	}
}

// wantError checks that an error has a class, and that its message has all texts.
func wantError(t *testing.T, err, class error, texts ...string) {
	t.Helper()
	if !errors.Is(err, class) {
		t.Fatalf("the error is %v, want %v", err, class)
	}
	for _, text := range texts {
		if !strings.Contains(err.Error(), text) {
			t.Errorf("the error lacks %q: %v", text, err)
		}
	}
}

// wantThirdMember checks the id of the third member, which shows how often it was replaced.
func wantThirdMember(t *testing.T, at *testNode, id NodeID) {
	t.Helper()
	must(t, at.Read(patient(t)))
	if members := at.Members(); len(members) != 3 || members[2].ID != id {
		t.Errorf("the members are %v, want %d as the third", members, id)
	}
}

func TestAHalfMovedStoreStaysWhileItsFolderIsLocked(t *testing.T) {
	simulate(t, func(t *testing.T) {
		_, n := stoppedThird(t)
		n.lockFolder()
		moved := filepath.Join(n.path(datadir.Moving), datadir.Database)
		must(t, os.MkdirAll(n.path(datadir.Moving), 0o755))
		must(t, os.Rename(n.path(datadir.Database), moved))
		err := n.tryStart()
		wantError(t, err, ErrLocked, "stop the process that uses it")
		if _, missing := os.Stat(moved); missing != nil || strings.Contains(err.Error(), "rebuild the store in") {
			t.Errorf("the start has continued: %v; %v", err, missing)
		}
	})
}

func TestAnErrorOfTheFolderEndsARebuild(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		harm   func(n *testNode)
		class  error
		text   string
		member NodeID // afterwards
	}{
		"locked": {
			harm:   (*testNode).lockFolder,
			class:  ErrLocked,
			text:   "stop the process that uses it",
			member: 3,
		},
		"unreadable refusal of a machine": {
			harm: func(n *testNode) {
				n.kept = &kept{}
				must(n.t, replaceByFolder(n.path(datadir.Refused)))
			},
			class:  syscall.EISDIR,
			text:   datadir.Refused,
			member: 3,
		},
		"not writable": {
			harm:   func(n *testNode) { must(n.t, replaceByFile(n.path(datadir.Rebuilds))) },
			class:  syscall.ENOTDIR,
			text:   datadir.Rebuilds,
			member: 3,
		},
		"not writable after the checks": {
			harm: func(n *testNode) {
				n.beforeRequest("renew", func() error { return replaceByFile(n.path(datadir.Rebuilds)) })
			},
			class:  syscall.ENOTDIR,
			text:   datadir.Rebuilds,
			member: 4,
		},
	} {
		t.Run(name, simulated(func(t *testing.T) {
			nodes, n := stoppedThird(t)
			n.mark(datadir.Outdated)
			c.harm(n)
			log := n.recordLog()
			wantError(t, n.tryStart(), c.class, c.text, "check the disk and its free space")
			if text := log.String(); strings.Contains(text, "rebuilding the store") || strings.Contains(text, "waits for a majority") {
				t.Errorf("the start has continued after the error:\n%s", text)
			}
			if !datadir.HasStore(n.options.Dir) {
				t.Error("the store was moved")
			}
			wantThirdMember(t, nodes[0], c.member)
		}))
	}
}

func TestARebuildWaitsUntilTheOldStoreCanBeCompared(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes, n := stoppedThird(t)
		n.garble(datadir.Identity)
		n.beforeRequest("sums", func() error { return errBroken })
		n.wantNotRebuilt(errBroken.Error())
		wantThirdMember(t, nodes[0], 3)
		n.options.Dial = nil
		n.wantRebuilt()
	})
}

func TestAStoreWhoseVotesAreInAJournalIsNotRebuilt(t *testing.T) {
	simulate(t, func(t *testing.T) {
		h := startHosts(t, 1)[0]
		propose(t, startGroup(t, []*Host{h}, "g")[0], "x")
		crashed := volumeOf(h.options.Dir).Copy().Dir()
		must(t, h.Stop())
		n := &testNode{t: t, options: Options{Dir: filepath.Join(crashed, "g"), Self: h.options.Self, Cluster: "g", AutoRebuild: true}}
		n.mark(datadir.Outdated)
		n.wantNotRebuilt("the journal has a part of its log")
	})
}

func TestARebuildContinuesIfTheOldStoreCannotBeDeleted(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes, n := stoppedThird(t)
		n.garble(datadir.Database)
		volume := volumeOf(n.options.Dir)
		volume.Resize(spaceMargin) // so the old store is deleted at once
		n.beforeRequest("renew", func() error {
			// The start asks for the free space between the move and the deletion.
			resume := volume.Hang(testbed.Statistics)
			time.AfterFunc(time.Minute, func() {
				defer resume()
				for _, spare := range rebuilds.Spares(n.options.Dir) {
					if err := replaceByFile(spare); err != nil {
						t.Error(err)
					}
				}
			})
			return nil
		})
		log := n.recordLog()
		n.wantRebuilt()
		agree(t, nodes, 10)
		if text := log.String(); !strings.Contains(text, "cannot delete the old store") || strings.Contains(text, "deleted the old store") {
			t.Errorf("the log does not report the failure:\n%s", text)
		}
	})
}

func TestAStartFailsIfNoPeerHasTheDamagedHead(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := stoppedWithHeadsInLogs(t)
		n := nodes[0]
		baddisk.Hide(t, filepath.Join(n.path(datadir.Log), "*.wal"))
		wantError(t, n.tryStart(), ErrDamaged, "not repaired from a peer")
	})
}

func TestOnlyALastingBadBlockCostsTheStore(t *testing.T) {
	t.Parallel()
	t.Run("passing", simulated(func(t *testing.T) {
		nodes, n := stoppedThird(t)
		time.AfterFunc(badBlockPatience/2, baddisk.Hide(t, n.path(datadir.Identity)))
		n.start()
		wantThirdMember(t, nodes[0], 3)
	}))
	t.Run("the context ends first", simulated(func(t *testing.T) {
		nodes, n := stoppedThird(t)
		volumeOf(n.options.Dir).Spoil(n.path(datadir.Identity))
		ctx, cancel := context.WithTimeout(patient(t), badBlockPatience/2)
		defer cancel()
		_, err := Start(ctx, n.options)
		wantError(t, err, context.DeadlineExceeded, diskread.ErrBadBlock.Error(), "not rebuilt")
		wantThirdMember(t, nodes[0], 3)
	}))
	t.Run("lasting", simulated(func(t *testing.T) {
		nodes, n := stoppedThird(t)
		volumeOf(n.options.Dir).Spoil(n.path(datadir.Identity))
		n.wantRebuilt()
		wantThirdMember(t, nodes[0], 4)
	}))
}

// harmNewStore calls harm once, when a rebuild has emptied the folder and the node asks to join.
func (n *testNode) harmNewStore(harm func()) {
	var harmed atomic.Bool
	n.options.Dial = func(ctx context.Context, address string) (net.Conn, error) {
		if !datadir.HasStore(n.options.Dir) && !harmed.Swap(true) {
			harm()
		}
		return n.dial(ctx, address)
	}
}

func TestAStartRebuildsAgainUnlessTheNewStoreHasABadBlock(t *testing.T) {
	t.Parallel()
	t.Run("damage", simulated(func(t *testing.T) {
		nodes, n := stoppedThird(t)
		n.mark(datadir.Outdated)
		n.harmNewStore(func() { n.garble(datadir.OutdatedFile) })
		n.wantRebuilt()
		wantThirdMember(t, nodes[0], 5)
	}))
	t.Run("bad block", simulated(func(t *testing.T) {
		nodes, n := stoppedThird(t)
		n.mark(datadir.Outdated)
		n.garble("bad")
		volumeOf(n.options.Dir).Spoil(n.path("bad"))
		n.harmNewStore(func() {
			if err := os.Rename(n.path("bad"), n.path(datadir.Moved)); err != nil {
				t.Error(err)
			}
		})
		wantError(t, n.tryStart(), diskread.ErrBadBlock)
		wantThirdMember(t, nodes[0], 4)
	}))
}

func TestARebuiltNodeJoinsThroughThePeerThatHasHelped(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes, n := stoppedThird(t)
		n.garble(datadir.Database)
		// Its only peer names the other member, but fails to check its own copy, and does not answer the join.
		n.options.Peers = []string{nodes[0].options.Self}
		n.options.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			conn, err := n.dial(ctx, address)
			if err != nil || address != nodes[0].options.Self {
				return conn, err
			}
			if !datadir.HasStore(n.options.Dir) {
				return nil, errors.Join(errBroken, conn.Close())
			}
			return hookedConn{Conn: conn, text: `"check":`, hook: func() error { return errBroken }}, nil
		}
		n.wantRebuilt()
		agree(t, nodes, 10)
	})
}

func TestARefusalRemovesTheMarkUnlessSpaceIsMissing(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		prevent func(n *testNode)
		want    datadir.State
	}{
		"no peer": {
			prevent: func(n *testNode) { n.options.Peers = nil },
			want:    datadir.Unmarked,
		},
		"no space": {
			prevent: func(n *testNode) {
				n.options.ReserveBytes = 64 << 20
				volumeOf(n.options.Dir).Resize(n.options.ReserveBytes)
			},
			want: datadir.Mismatched,
		},
	} {
		t.Run(name, simulated(func(t *testing.T) {
			_, n := stoppedThird(t)
			n.mark(datadir.Mismatched)
			c.prevent(n)
			wantError(t, n.tryStart(), ErrNotVoting, "not rebuilt")
			id, err := storage.ReadIdentity(n.options.Dir)
			must(t, err)
			if verdict := datadir.Judge(vfs.OS{}, n.options.Dir, id.Store); verdict.State != c.want {
				t.Errorf("the verdict is %+v, want state %d", verdict, c.want)
			}
		}))
	}
}

func TestAFailedStoreThatDoesNotOpenReportsItsDamage(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		nodes    int
		obstacle string
	}{
		"after a refusal": {nodes: 1, obstacle: "name the other members"},
		"after the wait":  {nodes: 3, obstacle: context.DeadlineExceeded.Error()},
	} {
		t.Run(name, simulated(func(t *testing.T) {
			nodes := startRebuilding(t, newNodes(t, c.nodes), 1)
			stopAll(nodes)
			n := nodes[0]
			n.mark(datadir.Failed)
			n.garble(datadir.Database)
			wantError(t, n.tryStart(), ErrDamaged, datadir.Database, "not rebuilt", c.obstacle)
		}))
	}
}

func TestAFailedStartGivesUpItsClaimToSpace(t *testing.T) {
	simulate(t, func(t *testing.T) {
		hosts, nodes, o := startRebuildingGroup(t)
		must(t, nodes[2].Stop())
		h := hosts[2]
		must(t, os.RemoveAll(nodes[2].Engine.options.Dir))
		ctx, cancel := context.WithCancel(patient(t))
		defer cancel()
		h.options.Log = hclog.New(&hclog.LoggerOptions{Output: cancelAt{"rebuilding the store", cancel}})
		_, err := h.Start(ctx, "g", &registers{}, o)
		wantError(t, err, context.Canceled)
		volumeOf(h.options.Dir).LeaveFree(1)
		defer volumeOf(h.options.Dir).Occupy(0)
		must(t, h.claims.New(filepath.Join(h.options.Dir, "other")).Set(1, rebuilds.Reserve{}))
	})
}

func TestAStartFailsIfTheRecordOfAMoveCannotBeRemoved(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := newNodes(t, 1)[0]
		n.kept = &kept{}
		n.start()
		n.stop()
		id, err := storage.ReadIdentity(n.options.Dir)
		must(t, err)
		must(t, discovery.WriteMoved(n.options.Dir, n.options.Self)) // the list has that address already
		// This refusal does not apply, but it makes the start call Applied while the store is open.
		must(t, datadir.RefuseAt(1000).Write(n.options.Dir, id.Store))
		harm := sync.OnceFunc(func() { must(t, replaceByFolder(n.path(datadir.Moved))) })
		n.options.Machine = &keptHandle{kept: n.kept, onApplied: func() {
			if lock, err := (vfs.OS{}).Lock(n.path(datadir.Lock)); err == nil {
				must(t, lock.Close())
			} else {
				harm()
			}
		}}
		if err := n.startWithOptions(); err == nil || !strings.Contains(err.Error(), "remove "+n.path(datadir.Moved)) {
			t.Fatalf("Start: %v", err)
		}
		n.lockFolder() // the failed start has closed the store
	})
}

func TestANodeDoesNotJoinAClusterWithInvalidFirstMembers(t *testing.T) {
	simulate(t, func(t *testing.T) {
		peer, n := founderAndJoiner(t)
		twice := Member{ID: 1, Address: peer.options.Self, Voter: true}
		serve(t, peer.options.Self, &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_ = json.NewEncoder(w).Encode(map[string]any{
				"certain": true,
				"first":   []Member{twice, twice},
				"members": []Member{twice, {ID: 2, Address: n.options.Self}},
			})
		})})
		wantError(t, n.tryStart(), ErrNotMember, "the first members")
	})
}

func TestAPreloadedStartReportsAnUnusableFolder(t *testing.T) {
	t.Parallel()
	t.Run("a link to nothing", simulated(func(t *testing.T) {
		n := newNodes(t, 1)[0]
		n.options.Preloaded = true
		must(t, os.Symlink(filepath.Join(t.TempDir(), "not mounted"), n.options.Dir))
		wantError(t, n.tryStart(), os.ErrExist, "mkdir")
	}))
	t.Run("too long for the temporary file", simulated(func(t *testing.T) {
		needs.Linux(t, "it relies on the longest path")
		const longestPath = 4095
		n := newNodes(t, 1)[0]
		n.options.Preloaded = true
		for len(n.path(datadir.Identity)) < longestPath-1 {
			n.options.Dir = n.path("d")
		}
		wantError(t, n.tryStart(), syscall.ENAMETOOLONG, "preloaded-")
	}))
}

func TestJoinLaterReportsAtOnceWhatItCan(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := newNodes(t, 1)[0]
		n.options.Init = false
		n.options.JoinLater = true
		n.kept = &kept{position: 7}
		wantError(t, n.tryStart(), ErrMachine, "has no store yet")
		n.kept = nil
		listen(t, n.options.Self)
		if err := n.tryStart(); err == nil || !strings.Contains(err.Error(), "listen for the other nodes") {
			t.Errorf("at an address in use: %v", err)
		}
	})
}
