package main

import (
	"os"
	"path/filepath"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/folder/datadir"
	"paxos/protocol"
)

func TestACutThatIsOnlyShownRefusesALinkedLog(t *testing.T) {
	for role, flags := range map[protocol.Role][]string{protocol.RoleServer: nil, protocol.RoleAcceptor: {"--id", "4"}} {
		dir, volume := filepath.Join(t.TempDir(), "store"), filepath.Join(t.TempDir(), "volume")
		roleStore(t, dir, role, 2)
		damageLog(t, dir)
		log := filepath.Join(dir, datadir.Log)
		ok(t, os.Rename(log, volume))
		ok(t, os.Symlink(volume, log))
		failsWith(t, cli.ExitRefused, append([]string{"repair", "cut-tail", dir, "--dry-run"}, flags...), "is a symbolic link")
	}
}
