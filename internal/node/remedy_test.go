package node

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxos/internal/folder/datadir"
	"paxos/protocol"
	"paxos/storage"
)

func TestTheRemedyForAStoreFitsItsRole(t *testing.T) {
	for role, want := range map[protocol.Role]string{
		protocol.RoleAcceptor: "paxos acceptors add",
		protocol.RoleProposer: "--from",
		protocol.RoleLearner:  "--from",
	} {
		c := newTestCluster(t, 1)
		for harm, file := range map[string]string{"lost": "", "identity lost": datadir.Database, "damaged": datadir.Identity} {
			o := c.options(role, 1)
			o.DataDir = t.TempDir()
			o.Init = false
			if file != "" {
				must(t, os.WriteFile(filepath.Join(o.DataDir, file), []byte("garbled"), 0o644))
			}
			o.Transport = c.net.Join(role.Joins()...)
			err := Run(t.Context(), o)
			_ = o.Transport.Close()
			if !errors.Is(err, storage.ErrNotFormatted) && !errors.Is(err, storage.ErrCorrupt) {
				t.Fatalf("%s, %s: %v", role, harm, err)
			}
			text := err.Error()
			forOthers := strings.Contains(text, "Options.") || strings.Contains(text, "new-cluster")
			if !strings.Contains(text, want) || forOthers || role == protocol.RoleAcceptor && strings.Contains(text, "repair rebuild") {
				t.Errorf("%s, %s: %s", role, harm, text)
			}
		}
	}
}
