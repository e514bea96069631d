package harness

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

func TestTheScriptsNeedOnlyBash44(t *testing.T) {
	newer := regexp.MustCompile(`EPOCHREALTIME|EPOCHSECONDS|SRANDOM|BASH_ARGV0|\bwait( -\w+)* -[fp]\b|@[ULuKk]\}`)
	for _, pattern := range []string{"*.sh", "paxos/*.sh"} {
		scripts, err := filepath.Glob(pattern)
		if err != nil || len(scripts) == 0 {
			t.Fatalf("no scripts match %s: %v", pattern, err)
		}
		for _, script := range scripts {
			text, err := os.ReadFile(script)
			if found := newer.Find(text); err != nil || found != nil {
				t.Errorf("%s uses %q, which needs bash 5: %v", script, found, err)
			}
		}
	}
}
