package store

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"paxos/internal/folder/backup"
)

func TestABackupThatFailsLeavesNoFileAndNamesTheCause(t *testing.T) {
	broken := errors.New("the connection broke")
	for _, c := range []struct {
		bytes     int
		end, want error
	}{
		{bytes: 0, want: backup.ErrCorrupt},
		{bytes: 100, want: backup.ErrCorrupt},
		{bytes: 5 * backupBuffer, end: broken, want: backup.ErrCorrupt}, // the verifier has ended the copy
		{bytes: 10, end: broken, want: broken},
		{bytes: 10, end: fmt.Errorf("%w: %w", broken, io.ErrUnexpectedEOF), want: broken},
	} {
		dir := t.TempDir()
		_, err := backupToFile(filepath.Join(dir, "backup"), func(out io.Writer) error {
			_, _ = out.Write(make([]byte, c.bytes))
			return c.end
		}, new(sourceFindings))
		if files, _ := os.ReadDir(dir); !errors.Is(err, c.want) || len(files) > 0 {
			t.Errorf("%+v: %v, and the files %v", c, err, files)
		}
	}
}

func TestAFailedWriteOfABackupIsReportedAsSuch(t *testing.T) {
	for _, bytes := range []int{10, 2 * backupBuffer} {
		in, full := io.Pipe()
		in.CloseWithError(syscall.ENOSPC)
		_, err := backupToStdout(full, func(out io.Writer) error {
			_, err := out.Write(make([]byte, bytes))
			return err
		})
		if !errors.Is(err, syscall.ENOSPC) || !strings.HasPrefix(err.Error(), "write the backup") {
			t.Errorf("%d bytes: %v", bytes, err)
		}
	}
}
