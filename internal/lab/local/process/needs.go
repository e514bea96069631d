package process

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
)

// packages are the Debian packages of the programs that this project runs.
var packages = map[string]string{
	"git": "git", "ip": "iproute2", "iptables": "iptables", "iptables-restore": "iptables", "mount": "mount", "nsenter": "util-linux",
	"promtool": "prometheus", "script": "bsdutils", "setsid": "util-linux", "umount": "mount", "unshare": "util-linux",
	"syslog-ng": "syslog-ng-core syslog-ng-mod-http",
}

// Installed returns an error if one of the programs is not
// installed. It names the Debian packages of the missing ones.
func Installed(programs ...string) error {
	var install []string
	var first error
	for _, p := range programs {
		if _, err := exec.LookPath(p); err != nil {
			if first == nil {
				first = err
			}
			install = append(install, packages[p])
		}
	}
	if first == nil {
		return nil
	}
	slices.Sort(install)
	return fmt.Errorf("it needs the programs %s (Debian: apt-get install %s): %w",
		strings.Join(programs, ", "), strings.Join(slices.Compact(install), " "), first)
}
