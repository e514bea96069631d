package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/recovery"
	"paxos/internal/sys/config"
	"paxos/internal/sys/input"
	"paxos/storage"
)

// listSource is the source of a list: the servers of a cluster file, one server,
// or a data folder.
type listSource struct {
	dir     string // of a store
	servers cli.ListServers
}

const sourceHelp = `SOURCE is a cluster file, the HOST:PORT of a server, or the data folder of a node, which
may be running. A folder is only read, without a lock. It provides what that node knows to
be decided: in a cluster of one, every acknowledged value; otherwise notes explain why newer
values may be missing. If damage may hide values, or the cluster has refused the store, the
exit code is 5. The readable values are then written as FILE.incomplete, as far as the
damage allows (docs/reference/recovery.md).`

// otherSources is the remedy for an incomplete copy of a folder.
const otherSources = "for the whole list, name running servers or another node's folder; if this is the last copy, see docs/reference/recovery.md"

// openFolder opens the list in a data folder.
func openFolder(dir string) (*recovery.Stopped, error) {
	stopped, err := recovery.OpenStopped(dir)
	if errors.Is(err, storage.ErrCorrupt) {
		err = fmt.Errorf("%w\n%s", err, otherSources)
	}
	return stopped, err
}

// sourceOf interprets the argument SOURCE.
func sourceOf(ctx context.Context, f *cli.ListFlags, name string) (s listSource, err error) {
	info, err := os.Stat(name)
	switch {
	case name != input.Stdin && err == nil && info.IsDir():
		return listSource{dir: name}, nil
	case name == input.Stdin, err == nil:
		s.servers, err = f.ResolveFile(ctx, name)
	case strings.Contains(name, "/") && !strings.Contains(name, "://"):
		return s, cli.Fail(cli.ExitUsage, fmt.Errorf("%q is not a cluster file, a folder or HOST:PORT: %w", config.WithoutPassword(name), errors.Unwrap(err)))
	default:
		s.servers, err = f.ResolveAddresses(ctx, name)
	}
	return s, err
}

// fetchBackup requests a backup from the servers and writes it to out.
func fetchBackup(ctx context.Context, s cli.ListServers, local bool, out io.Writer) error {
	c, err := s.Client()
	if err != nil {
		return err
	}
	defer c.Close()
	return c.Backup(ctx, "", local, out)
}
