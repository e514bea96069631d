package harness

import (
	"strings"
	"testing"
)

func TestTheScriptsHonourTheLogLevelOfTheOriginal(t *testing.T) {
	p := newWorkspace(t)
	p.env = append(p.env, "PAXOS_BIN="+p.write("fake", "#!/bin/sh\necho \"$PAXOS_LOG_LEVEL\"\n"))
	for settings, want := range map[string]string{
		"LOGURU_LEVEL=WARNING": "warn", "LOGURU_LEVEL=debug": "trace", "LOGURU_LEVEL=CRITICAL": "error",
		"LOGURU_LEVEL=DEBUG PAXOS_LOG_LEVEL=off": "off", "LOGURU_LEVEL=": "",
	} {
		if got := p.run("env", append(strings.Fields(settings), "project/client.sh", "1", p.conf)...); got != want+"\n" {
			t.Errorf("%s: level %q, want %q", settings, got, want)
		}
	}
}
