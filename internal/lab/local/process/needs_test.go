package process

import (
	"os"
	"strings"
	"testing"
)

func TestWhatIsMissingIsNamedWithItsPackage(t *testing.T) {
	if err := Installed("sh", "true"); err != nil {
		t.Error(err)
	}
	dir := t.TempDir()
	if err := os.Symlink("/bin/sh", dir+"/ip"); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir)
	err := Installed("ip", "nsenter", "unshare", "iptables-restore")
	for _, want := range []string{"the programs ip, nsenter, unshare, iptables-restore", "apt-get install iptables util-linux)", `"nsenter"`} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v; want %q", err, want)
		}
	}
}
