package servers

import (
	"fmt"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/sys/config"
	"paxos/internal/sys/platform"
)

// checkExposure returns an error if other hosts could reach the server of one of these lines, and it has no secret.
// A certificate does not count, because clients need none.
func (s security) checkExposure(network platform.Platform, lines config.Servers, listen string) error {
	p := platform.Protection{Secret: s.hasToken(), Insecure: s.insecure}
	for _, line := range lines {
		address := bindAddress(line, listen)
		err := p.CheckBind(address, network.Listen)
		if err == nil {
			continue
		}
		if listen == "" && address != line.Address() {
			err = fmt.Errorf("the server of %s listens on all addresses, and %w", line.Address(), err)
		}
		return fmt.Errorf(exposureRemedies, err, cli.CommandLine())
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
For a new cluster on this host, use addresses like 127.0.0.1:5001, also in any --listen.
For a packaged service, follow docs/start/install.md, List servers.
To give a running cluster its first token, see docs/servers/security.md, Change the tokens`
