package roles

import (
	"strings"
	"testing"
)

func TestRunsAreOfOneClusterOnlyIfTheyHearEachOther(t *testing.T) {
	const named = testConfig + "cluster c\n"
	for _, c := range []struct {
		what string
		a, b setting
		same bool
	}{
		{"copies", setting{config: testConfig}, setting{config: testConfig}, true},
		{"copies with a name", setting{config: named}, setting{config: named, flags: "--run-key 2"}, true},
		{"copies without multicast", setting{config: localPeers}, setting{config: localPeers + "learners 127.0.0.1:8001\n"}, true},
		{"copies with a key", setting{config: testConfig + "key_file the.key\n"}, setting{config: testConfig, flags: "--key-file the.key"}, true},
		{"with and without a key", setting{config: testConfig}, setting{config: testConfig, flags: "--interface lo --key-file the.key"}, false},
		{"two interfaces", setting{config: testConfig}, setting{config: testConfig, flags: "--insecure --interface absent0"}, false},
		{"two run keys", setting{config: testConfig, flags: "--run-key 1"}, setting{config: testConfig, flags: "--run-key 2"}, false},
		{"two names", setting{config: named}, setting{config: named, flags: "--cluster d"}, false},
		{"one name on other groups", setting{config: named}, setting{config: strings.ReplaceAll(named, "000", "001")}, false},
		{"one name at other addresses", setting{config: localPeers}, setting{config: strings.ReplaceAll(localPeers, "00", "01")}, false},
	} {
		a, err := c.a.resolve(t)
		ok(t, err)
		b, err := c.b.resolve(t)
		ok(t, err)
		if same := a.runsCluster() == b.runsCluster(); same != c.same {
			t.Errorf("%s: one cluster: %t, want %t", c.what, same, c.same)
		}
	}
}
