package engine

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"paxos/internal/lab/local/servers"
)

func TestAHostStaysInItsFolderWhenTheWorkingDirectoryChanges(t *testing.T) {
	home := t.TempDir()
	t.Chdir(home)
	address, err := servers.FreeAddresses(1)
	must(t, err)
	h, err := StartHost(HostOptions{Dir: "data", Self: address[0], Journal: true})
	must(t, err)
	defer h.Stop()
	t.Chdir(t.TempDir())
	propose(t, startGroup(t, []*Host{h}, "group")[0], "a")
	must(t, h.Stop())
	_, err = os.Stat(filepath.Join(home, "data", "group", "identity"))
	must(t, err)
}

// A host may end at such a deletion, but its stores are intact, and start without a repair.
func TestAGroupOutlivesTheDeletionOfAnyFileOfTheJournal(t *testing.T) {
	t.Parallel()
	for _, pattern := range []string{
		"_journal/lock", "_journal/start", "_journal/*.linked", "_journal/copies/lock", "_journal/copies/end",
		"_journal/copies/*1.wal", "_journal/copies/*2.wal", "group/log/ffff*.wal",
	} {
		t.Run(pattern, simulated(func(t *testing.T) {
			o := HostOptions{Dir: t.TempDir(), Self: freeAddresses(t, 1)[0], Journal: true}
			h, err := StartHost(o)
			must(t, err)
			defer h.Stop()
			n := startGroupWith(t, []*Host{h}, "group", Options{AutoRebuild: true})[0]
			acknowledged := propose(t, n, "before")
			files, err := filepath.Glob(filepath.Join(o.Dir, pattern))
			if err != nil || len(files) != 1 {
				t.Fatal(files, err)
			}
			must(t, os.Remove(files[0]))
			for range 3 {
				if count, err := n.Propose(patient(t), []byte("after")); err == nil {
					acknowledged = count.(uint64)
				}
				time.Sleep(time.Second)
			}
			_ = h.Stop()

			h, err = StartHost(o)
			must(t, err)
			defer h.Stop()
			if got := look(t, startGroupWith(t, []*Host{h}, "group", Options{AutoRebuild: true})[0]).Count; got < acknowledged {
				t.Errorf("%d of %d commands", got, acknowledged)
			}
		}))
	}
}
