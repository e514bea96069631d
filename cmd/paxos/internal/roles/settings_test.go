package roles

import (
	"path/filepath"
	"testing"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/folder/rebuilds"
	"paxos/protocol"
)

// resolved returns the settings that a role derives from flags.
func resolved(t *testing.T, role protocol.Role, args ...string) settings {
	t.Helper()
	s, err := resolveArgs(t, role, args...)
	ok(t, err)
	return s
}

func resolveArgs(t *testing.T, role protocol.Role, args ...string) (settings, error) {
	t.Helper()
	var f Flags
	cmd := &cobra.Command{Use: role.String()}
	f.register(cmd, role)
	ok(t, cmd.ParseFlags(append(args, "--id", "1")))
	cmd.SetContext(t.Context())
	return f.resolve(cmd, role)
}

func TestAFlagGoesBeforeTheEnvironmentBeforeTheConfig(t *testing.T) {
	path := filepath.Join(t.TempDir(), "c.conf")
	for _, c := range []struct {
		name, config, env, flag, want string
	}{
		{name: "nothing"},
		{name: "config", config: "by-config", want: "by-config"},
		{name: "environment", config: "by-config", env: "by-env", want: "by-env"},
		{name: "flag", config: "by-config", env: "by-env", flag: "by-flag", want: "by-flag"},
		{name: "flag alone", flag: "by-flag", want: "by-flag"},
	} {
		text, args := testConfig, []string{"--config", path, "--insecure"}
		if c.config != "" {
			text += "interface " + c.config + "\ncluster " + c.config + "\n"
		}
		if c.flag != "" {
			args = append(args, "--interface", c.flag, "--cluster", c.flag)
		}
		writeFile(t, path, text)
		t.Setenv(cli.EnvInterface, c.env)
		t.Setenv(cli.EnvCluster, c.env)
		s := resolved(t, protocol.RoleAcceptor, args...)
		if s.config.Interface != c.want || s.config.Cluster != c.want {
			t.Errorf("%s: interface %q, cluster %q; want %q", c.name, s.config.Interface, s.config.Cluster, c.want)
		}
	}
}

func TestTheLogLevelComesFromFlagEnvironmentOrDefault(t *testing.T) {
	if s := resolved(t, protocol.RoleAcceptor); !s.log.IsInfo() || s.log.IsDebug() {
		t.Error("the default is not info")
	}
	t.Setenv(cli.EnvLogLevel, "debug")
	if s := resolved(t, protocol.RoleAcceptor); !s.log.IsDebug() || s.log.IsTrace() {
		t.Error("the environment is ignored")
	}
	if s := resolved(t, protocol.RoleAcceptor, "--log-level", "error"); s.log.IsWarn() {
		t.Error("the flag does not take precedence over the environment")
	}
}

func TestTheStoreIsNextToTheConfigFileUnlessSaidOtherwise(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "c.conf")
	writeFile(t, path, testConfig)
	for _, c := range []struct {
		args []string
		want string
	}{
		{nil, "paxos-data/learner-1"},
		{[]string{"--config", path}, dir + "/paxos-data/learner-1"},
		{[]string{"--config", path, "--data-dir", "/elsewhere"}, "/elsewhere"},
	} {
		if s := resolved(t, protocol.RoleLearner, c.args...); s.dataDir != c.want {
			t.Errorf("%v: store in %s, want %s", c.args, s.dataDir, c.want)
		}
	}
}

func TestRunsOfAnUnnamedClusterAreDistinguishedAndOfANamedOneAreNot(t *testing.T) {
	a, b := resolved(t, protocol.RoleAcceptor, "--run-key", "a"), resolved(t, protocol.RoleAcceptor, "--run-key", "b")
	if a.cluster == b.cluster {
		t.Error("two runs are one cluster")
	}
	a = resolved(t, protocol.RoleAcceptor, "--run-key", "a", "--cluster", "c")
	b = resolved(t, protocol.RoleAcceptor, "--run-key", "b", "--cluster", "c")
	if a.cluster != b.cluster {
		t.Error("a cluster with a name is two")
	}
}

func TestWithoutMulticastTwoNamesAreTwoClusters(t *testing.T) {
	path := filepath.Join(t.TempDir(), "c.conf")
	writeFile(t, path, "proposers 127.0.0.1:6001\nacceptors 127.0.0.1:7001 127.0.0.1:7002 127.0.0.1:7003\n")
	blue, green := resolved(t, protocol.RoleAcceptor, "--config", path, "--cluster", "blue"), resolved(t, protocol.RoleAcceptor, "--config", path, "--cluster", "green")
	if blue.cluster == green.cluster {
		t.Error("two names are one cluster")
	}
}

func TestWithoutAConfigFileTheUsualGroupsCount(t *testing.T) {
	s := resolved(t, protocol.RoleClient)
	if got := s.config.Groups[protocol.GroupAcceptors].String(); got != "239.0.0.1:7000" {
		t.Errorf("the group of the acceptors is %s", got)
	}
	if s.quorum.Size() != 3 {
		t.Errorf("%d acceptors, want 3", s.quorum.Size())
	}
}

func TestALearnerStoresValuesWheneverAnAcceptorOnItsVolumeDoes(t *testing.T) {
	for size := int64(1 << 20); size < 1<<50; size += size / 16 {
		acceptorStops := defaultReserves[protocol.RoleAcceptor].Of(size)
		learnerResumes := rebuilds.Enough(defaultReserves[protocol.RoleLearner].Of(size))
		if learnerResumes >= acceptorStops {
			t.Fatalf("on a volume of %d bytes, a learner needs %d free bytes, and an acceptor only %d", size, learnerResumes, acceptorStops)
		}
	}
}

func TestLearnersLeaveTheSpaceThatADefaultClusterNeedsForATrim(t *testing.T) {
	const (
		stores     = 3 + 2 + 3 // acceptors, proposers and learners
		storeBytes = 10 << 20  // for a trim of values of 1 KiB; see docs/servers/retention.md
	)
	if left := resolved(t, protocol.RoleLearner).flags.reserve; left < stores*storeBytes {
		t.Errorf("a learner leaves %d bytes, want at least %d", left, stores*storeBytes)
	}
}
