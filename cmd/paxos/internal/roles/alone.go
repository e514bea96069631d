package roles

import (
	"fmt"

	"paxos/cmd/paxos/internal/cli"
	"paxos/protocol"
)

// runsCluster identifies the processes of this host that would form one cluster with this one. The cluster's
// id does not suffice: processes with another key or interface do not hear each other, and neither do two
// clusters with one name and different addresses, like simultaneous runs of a harness.
func (s settings) runsCluster() runCluster {
	c := s.config
	c.Cluster = "" // so that the groups count
	place := c.Interface
	if c.Peers != nil {
		place = c.Peers[protocol.GroupProposers][0].String()
	}
	// The id is a short hash, so other users do not learn the key from it.
	return runCluster{ID: c.ClusterID(fmt.Sprintf("%s %q %x", s.cluster, place, []byte(s.secret))), Defaults: s.defaults}
}

// enter registers a role on this host until leave is called. It returns an error if the same role and id
// runs in the cluster from another folder, as with two copies of a config file: their values would mix.
func (s settings) enter() (leave func(), err error) {
	other, leave, err := enterRun(s.runsCluster(), s.self, s.folder)
	return leave, s.refuse(other, err)
}

// checkClient returns an error if a client with the default settings would reach only other users' roles.
func (s settings) checkClient() error { return s.refuse(ofOtherUser(s.runsCluster())) }

// refuse returns the error for the result of a search for another run. Not all systems allow the search.
func (s settings) refuse(other *hostRun, searchErr error) error {
	if searchErr != nil {
		s.log.Debug("check for other runs of this cluster failed", "error", searchErr)
	}
	const separate = "stop it, or create a separate cluster with its own name (--cluster NAME or " + cli.EnvCluster + " for all its processes) and new stores"
	switch {
	case other == nil:
		return nil
	case s.self.Role == protocol.RoleClient:
		return cli.Fail(cli.ExitFailed, fmt.Errorf("another cluster with default settings runs on this host (%s); "+
			"%s; to join the other cluster, name its config file (--config FILE)", other, separate))
	}
	return cli.Fail(cli.ExitFailed, fmt.Errorf("%s %d of this cluster already runs on this host from another folder (%s); "+
		"%s; to join the running cluster, use another --id", s.self.Role, s.self.ID, other, separate))
}
