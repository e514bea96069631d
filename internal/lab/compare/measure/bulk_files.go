package measure

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"

	"paxos/internal/lab/compare/listload"
	"paxos/internal/lab/compare/system"
	"paxos/internal/lab/local/servers"
)

// blockBytes is the size of the writes to a file.
const blockBytes = 1 << 20

// backUpAndRestore times a backup of the list servers, a copy of its file, and a restore, all in dir.
func (b bulkRound) backUpAndRestore(ctx context.Context, r *system.Running, dir string) error {
	backup := filepath.Join(dir, "list.backup")
	if err := b.besideAppends(ctx, r, Backup, func() error { return b.paxos(ctx, nil, "backup", r.ClusterFile, backup) }); err != nil {
		return err
	}
	// The backup leaves its file out of the kernel's cache, which must not slow down the yardstick.
	if err := readInto(io.Discard, backup); err != nil {
		return err
	}
	if err := b.timed(Copy, func() error { return copyFile(backup, filepath.Join(dir, "copy")) }); err != nil {
		return err
	}
	node, err := servers.FreeAddresses(1)
	if err != nil {
		return err
	}
	return b.timed(Restore, func() error {
		return b.paxos(ctx, nil, "restore", backup, filepath.Join(dir, "store"), "--node", node[0], "--new-cluster", "--yes")
	})
}

// importList times an import of the list into a fresh cluster, as the Fill had.
func (b bulkRound) importList(ctx context.Context) error {
	dir, err := os.MkdirTemp(b.Host.Dir, "import-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	file := filepath.Join(dir, "list.ndjson")
	if err := writeSynced(file, b.List.writeLines); err != nil {
		return err
	}
	r, err := b.system.Start(ctx, b.Host)
	if err != nil {
		return err
	}
	defer r.Close()
	var out bytes.Buffer
	if err := b.timed(Import, func() error { return b.paxos(ctx, &out, "import", r.ClusterFile, file, "--json") }); err != nil {
		return err
	}
	var result struct{ Appended int }
	if err := json.Unmarshal(out.Bytes(), &result); err != nil || result.Appended != b.List.Entries {
		return fmt.Errorf("import of %d values reported %s", b.List.Entries, &out)
	}
	return nil
}

// paxos runs a command of the program. stdout may be nil.
func (b bulkRound) paxos(ctx context.Context, stdout io.Writer, args ...string) error {
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, filepath.Join(b.Host.Programs, "paxos"), args...)
	cmd.Stdout = stdout
	cmd.Stderr = &stderr
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%w\n%s", cmp.Or(context.Cause(ctx), err), &stderr)
	}
	return nil
}

// writeLines writes each value of the list in a line.
func (l List) writeLines(w io.Writer) error {
	out := bufio.NewWriterSize(w, blockBytes)
	value := listload.Kinds[l.Values].Value
	for number := range l.Entries {
		_, _ = out.Write(append(value(number), '\n')) // Flush returns the error
	}
	return out.Flush()
}

// copyFile does what `dd bs=1M conv=fsync` does.
func copyFile(from, to string) error {
	return writeSynced(to, func(out io.Writer) error { return readInto(out, from) })
}

// readInto writes a file to out.
func readInto(out io.Writer, path string) error {
	in, err := os.Open(path)
	if err != nil {
		return err
	}
	defer in.Close()
	// The wrappers prevent copy_file_range, with which a file system may share the blocks and write nothing.
	_, err = io.CopyBuffer(struct{ io.Writer }{out}, struct{ io.Reader }{in}, make([]byte, blockBytes))
	return err
}

// writeSynced creates a file, with one fsync at the end.
func writeSynced(path string, write func(io.Writer) error) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	return errors.Join(write(f), f.Sync(), f.Close())
}
