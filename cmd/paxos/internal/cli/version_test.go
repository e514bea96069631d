package cli

import (
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
)

func TestTheVersionNamesTheReleaseAndTheCommit(t *testing.T) {
	checkout := []debug.BuildSetting{{Key: "vcs.revision", Value: "0123456789abcdef"}, {Key: "vcs.modified", Value: "true"}}
	for _, c := range []struct {
		linked, module  string
		settings        []debug.BuildSetting
		release, commit string
	}{
		{"", "", nil, sourceRelease, ""},
		{"", "(devel)", nil, sourceRelease, ""},
		{"", "v0.0.0-20270105120000-0123456789ab+dirty", checkout, sourceRelease, ", commit 0123456789ab with changes"},
		{"", "v0.6.1-0.20270105120000-ba9876543210", nil, sourceRelease, ", commit ba9876543210"},
		{"", "v0.7.0-rc.1.0.20270105120000-ba9876543210", nil, sourceRelease, ", commit ba9876543210"},
		{"", "v0.7.0", nil, "v0.7.0", ""},
		{"", "v0.7.0-rc.1", checkout[:1], "v0.7.0-rc.1", ", commit 0123456789ab"},
		{"v1.2.3", "v0.7.0", checkout, "v1.2.3", ", commit 0123456789ab with changes"},
	} {
		got := versionLine(c.linked, &debug.BuildInfo{Main: debug.Module{Version: c.module}, Settings: c.settings})
		if want := fmt.Sprintf("%s (%s %s/%s%s)", c.release, runtime.Version(), runtime.GOOS, runtime.GOARCH, c.commit); got != want {
			t.Errorf("linked %q, module %q: got %q, want %q", c.linked, c.module, got, want)
		}
	}
}

func TestTheSourceIsTheReleaseThatTheManualAnnounces(t *testing.T) {
	for file, want := range map[string]string{
		"README.md":                 "release `" + sourceRelease + "`",
		"docs/reference/upgrade.md": "| " + strings.TrimSuffix(sourceRelease, "-dev") + " | this source",
	} {
		page, err := os.ReadFile("../../../../" + file)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(page), want) {
			t.Errorf("%s lacks %q: update the page, or raise sourceRelease", file, want)
		}
	}
}
