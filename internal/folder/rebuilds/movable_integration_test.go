//go:build integration

package rebuilds

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"paxos/internal/folder/datadir"
	"paxos/internal/lab/testutil/needs"
)

func TestAFolderOfAnotherUserIsRefusedButNotAFile(t *testing.T) {
	needs.Root(t)
	const user = 65534
	for name, want := range map[string]error{".": ErrUnmovable, datadir.Log: ErrUnmovable, datadir.Identity: nil} {
		t.Run(name, func(t *testing.T) {
			dir := layeredStore(t)
			must(t, os.Chmod(filepath.Dir(dir), 0o755))
			for _, owned := range []string{".", datadir.Log, datadir.Identity} {
				if owned != name {
					must(t, os.Chown(filepath.Join(dir, owned), user, user))
				}
			}
			needs.FileUser(t, user)
			if err := CheckMovable(dir); !errors.Is(err, want) {
				t.Errorf("the error is %v, want %v", err, want)
			}
		})
	}
}
