//go:build integration

package recovery

import (
	"path/filepath"
	"testing"

	"paxos/engine"
	"paxos/internal/lab/local/servers"
)

func TestAfterTheLossOfAMajorityAProgramHasWhatWasAcknowledged(t *testing.T) {
	for what, c := range map[string]struct{ checkpoint, survivors int }{
		"images behind the checkpoint": {16 << 10, 2}, // each node has different images
		"images ahead of it":           {600 << 10, 1},
	} {
		t.Run(what, func(t *testing.T) {
			t.Parallel()
			dirs, acked := killedCluster(t, 48<<10, c.checkpoint, 2600)
			backupHasWhatIsKnown(t, dirs[0])
			if named, _ := imagesOf(t, dirs[0]); named.Kept == 0 {
				t.Fatalf("before the loss: %+v", named)
			}
			address, err := servers.FreeAddresses(1)
			must(t, err)
			plan, dir := foundAt(t, address[0], true, dirs[:c.survivors]...)
			began := goesOn(t, dir, address[0])
			for caller, last := range began.Last {
				if last < acked[caller] || last > acked[caller]+1 {
					t.Errorf("caller %d: %d commands, acknowledged were %d; the plan is\n%s", caller, last, acked[caller], plan.text())
				}
			}
		})
	}
}

// backupHasWhatIsKnown restores a backup of a directory. It must have the entries
// of the checkpoint or of the image, whichever has more, because both were decided.
func backupHasWhatIsKnown(t *testing.T, from string) {
	t.Helper()
	named, length := imagesOf(t, from)
	address, err := servers.FreeAddresses(1)
	must(t, err)
	dir := filepath.Join(t.TempDir(), "restored")
	restoreBackup(t, from, dir, address[0])
	began := startProgram(t, engine.Options{Dir: dir, Self: address[0]}).look(t)
	if began.Count != max(length, named.Newest.Index) {
		t.Errorf("a backup has %d commands, the list had %d, the image %d", began.Count, length, named.Newest.Index)
	}
}
