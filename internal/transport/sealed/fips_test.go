package sealed

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// GODEBUG=fips140=only takes effect only when a process
// starts, so the test runs its own binary again.
func TestFIPSOnlyIsRefused(t *testing.T) {
	const setting = "fips140=only"
	if os.Getenv("GODEBUG") != setting {
		again := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
		again.Env = append(os.Environ(), "GODEBUG="+setting)
		if out, err := again.CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
		return
	}
	if _, err := Wrap(&stub{max: 65024}, options(testSecret)); err == nil || !strings.Contains(err.Error(), setting) {
		t.Errorf("%v", err)
	}
}
