package process

import (
	"os"
	"slices"
	"strings"
)

// DropSettings removes the variables PAXOS_*, except keep, from the environment that children inherit.
// A program that starts a cluster of its own calls it first, because they are meant for another one:
// PAXOS_LISTEN would give all servers one address, and PAXOS_LOG_LEVEL hide the lines that it waits for.
func DropSettings(keep ...string) {
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		forTests := name == "PAXOS_PLANTED" || strings.HasPrefix(name, "PAXOS_TEST_")
		if strings.HasPrefix(name, "PAXOS_") && !forTests && !slices.Contains(keep, name) {
			_ = os.Unsetenv(name) // fails only for an invalid name
		}
	}
}
