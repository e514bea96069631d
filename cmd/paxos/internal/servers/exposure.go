package servers

import (
	"fmt"
	"net"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"paxos/internal/sys/config"
	"paxos/internal/sys/exposure"
	"paxos/internal/sys/terminal"
)

// checkExposure returns an error if other hosts could reach the server of one of these lines, and it has no secret.
// A certificate does not count, because clients need none. command repeats the user's command, for the remedies.
func (s security) checkExposure(lines config.Servers, listen, command string) error {
	p := exposure.Protection{Secret: s.hasToken(), Insecure: s.insecure}
	for _, line := range lines {
		address := bindAddress(line, listen)
		err := p.CheckBind(address, func(address string) (net.Listener, error) { return net.Listen("tcp", address) })
		if err == nil {
			continue
		}
		if listen == "" && address != line.Address() {
			err = fmt.Errorf("the server of %s listens on all addresses, and %w", line.Address(), err)
		}
		return fmt.Errorf(exposureRemedies, err, command)
	}
	return nil
}

const exposureRemedies = `%w.
Make a token once, and copy it to the host of every server and client:
  [ -e token ] || (umask 077; paxos keygen > token)
  %[2]s --token-file token
Or let any host read and append, but not trim or join, with such a token on every server:
  %[2]s --admin-token-file token
Or let any host do anything:
  %[2]s --insecure
A service takes each flag as a variable, such as PAXOS_TOKEN_FILE.
For a new cluster on this host, use 127.0.0.1 in the cluster file and in --listen.
To give a running cluster its first token, see docs/reference/security.md, Change the tokens`

// commandLine returns a command with these arguments and the flags that were set, as a user would type it.
func commandLine(cmd *cobra.Command, args ...string) string {
	words := append(strings.Fields(cmd.CommandPath()), args...)
	cmd.Flags().Visit(func(f *pflag.Flag) {
		switch value := f.Value.String(); {
		case f.NoOptDefVal == "":
			words = append(words, "--"+f.Name, value)
		case value == f.NoOptDefVal: // a switch that is on
			words = append(words, "--"+f.Name)
		}
	})
	return terminal.ShellWords(words...)
}
