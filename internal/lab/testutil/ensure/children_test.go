//go:build unix

package ensure

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"testing"
	"time"
)

// A child and a grandchild inherit a pipe, so it ends only when both have.
func TestNoDescendantOutlivesAKilledTestBinary(t *testing.T) {
	const beParent = "TEST_BE_PARENT"
	if os.Getenv(beParent) != "" {
		child := Tied(t, exec.Command("sh", "-c", "sleep 600 & echo started; wait"))
		child.Stdout = os.Stdout
		NoError(t, child.Run())
		return
	}

	out, in, err := os.Pipe()
	NoError(t, err)
	defer out.Close()
	NoError(t, out.SetReadDeadline(time.Now().Add(patience)))
	parent := Tied(t, exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$"))
	parent.Env = append(os.Environ(), beParent+"=1")
	parent.Stdout = in
	NoError(t, parent.Start())
	NoError(t, in.Close())
	if line, err := bufio.NewReader(out).ReadString('\n'); line != "started\n" {
		t.Fatalf("read %q, %v", line, err)
	}

	NoError(t, parent.Process.Kill())
	_ = parent.Wait() // it was killed
	if _, err := io.ReadAll(out); err != nil {
		t.Errorf("a descendant still runs: %v", err)
	}
}
