//go:build unix

package apply

import (
	"bytes"
	"io"
	"os"
	"testing"

	"paxos/internal/lab/testutil/ensure"
)

func TestASpoolReturnsItsBytesAndKeepsFewInMemory(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	var s spool
	var want []byte
	for i, size := range []int{0, 1, spoolMemory - 1, 1, 7, 3 * spoolMemory, 5} {
		part := bytes.Repeat([]byte{byte(i)}, size)
		s.add(part)
		want = append(want, part...)
		got, err := io.ReadAll(s.reader())
		ensure.NoError(t, err)
		if !bytes.Equal(got, want) || len(s.rest) > spoolMemory {
			t.Fatalf("after part %d: read %d of %d bytes, or others; %d are in memory", i, len(got), len(want), len(s.rest))
		}
	}
	if left, err := os.ReadDir(os.TempDir()); err != nil || len(left) > 0 {
		t.Errorf("a crash would leave %v: %v", left, err)
	}
}
