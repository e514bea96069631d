package config

import (
	"errors"
	"io"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"paxos/internal/lab/testutil/ensure"
	"paxos/protocol"
)

const fourGroups = `clients   239.0.0.1 5000
proposers 239.0.0.1 6000
acceptors 239.0.0.1 7000
learners  239.0.0.1 8000
`

var must = ensure.NoError

func parse(t *testing.T, text string) Config {
	t.Helper()
	c, err := Parse("test.conf", strings.NewReader(text))
	must(t, err)
	return c
}

func usual() Config {
	addr := netip.MustParseAddrPort
	return Config{
		Groups: [protocol.Groups]netip.AddrPort{
			protocol.GroupClients:   addr("239.0.0.1:5000"),
			protocol.GroupProposers: addr("239.0.0.1:6000"),
			protocol.GroupAcceptors: addr("239.0.0.1:7000"),
			protocol.GroupLearners:  addr("239.0.0.1:8000"),
		},
		Acceptors: 3,
		TTL:       1,

		ClockTolerance: time.Minute,
	}
}

func TestFourLinesAreEnough(t *testing.T) {
	if got := parse(t, fourGroups); got != usual() {
		t.Errorf("got %+v", got)
	}
	if got := Default(); got != usual() {
		t.Errorf("the default is %+v", got)
	}
}

func TestOrderSpaceAndCommentsMeanNothing(t *testing.T) {
	got := parse(t, "\ufeff# a comment\r\n\r\n\tlearners\t 239.0.0.1 \t8000 # where learners hear\r\n"+
		"acceptors 239.0.0.1 7000#glued\n   \nproposers 239.0.0.1 6000\v\n#clients 10.0.0.1 1\nclients 239.0.0.1 5000")
	if got != usual() {
		t.Errorf("got %+v", got)
	}
}

func TestEveryKeyIsRead(t *testing.T) {
	got := parse(t, fourGroups+"timeout 0.25\nacceptor_count 63\ninterface eth0\nttl 255\ncluster blue-1\nkey_file a/b.key\nclock_tolerance 5\nport_check on\n")
	want := usual()
	want.Timeout, want.Acceptors, want.Interface, want.TTL, want.Cluster = 250*time.Millisecond, 63, "eth0", 255, "blue-1"
	want.KeyFile, want.ClockTolerance, want.PortCheck = "a/b.key", 5*time.Second, true
	if got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestThePortCheckIsOnByDefaultOnlyWithoutMulticast(t *testing.T) {
	for text, want := range map[string]bool{
		fourGroups: false, fourGroups + "port_check off": false, fourGroups + "port_check on": true,
		onePeerPerRole: true, "port_check off\n" + onePeerPerRole: false, onePeerPerRole + "port_check on": true,
	} {
		if got := parse(t, text).PortCheck; got != want {
			t.Errorf("%q: got %v", text, got)
		}
	}
}

func TestGroupsMayShareAnAddressOrAPort(t *testing.T) {
	parse(t, "clients 239.0.0.1 5000\nproposers 239.0.0.2 5000\nacceptors 239.0.0.2 5001\nlearners 224.0.0.1 65535\n")
}

const onePeerPerRole = "acceptor_count 1\nlearners 10.0.0.3:8000\nacceptors 10.0.0.2:7000\nproposers 10.0.0.1:6000\n"

func TestWithoutMulticastEachProcessHasAnAddress(t *testing.T) {
	addr := netip.MustParseAddrPort
	c := parse(t, "proposers 10.0.0.1:6000 10.0.0.2:6000\nacceptors 10.0.0.1:7000 10.0.0.2:7000 10.0.0.3:7000\n")
	want := [protocol.Groups][]netip.AddrPort{
		protocol.GroupProposers: {addr("10.0.0.1:6000"), addr("10.0.0.2:6000")},
		protocol.GroupAcceptors: {addr("10.0.0.1:7000"), addr("10.0.0.2:7000"), addr("10.0.0.3:7000")},
	}
	if c.Peers == nil || !reflect.DeepEqual(*c.Peers, want) || c.Acceptors != 3 {
		t.Errorf("got %+v with %d acceptors, want %+v with 3", c.Peers, c.Acceptors, want)
	}
	if c := parse(t, onePeerPerRole); len(c.Peers[protocol.GroupLearners]) != 1 {
		t.Errorf("got %+v", *c.Peers)
	}
}

// A store belongs to its cluster, and must stay usable when a process moves or is added.
func TestAddressesOfProcessesDoNotChangeTheCluster(t *testing.T) {
	one := parse(t, onePeerPerRole)
	moved := parse(t, strings.ReplaceAll(onePeerPerRole, "10.0.0.2:7000", "10.9.9.9:7000 10.9.9.8:7000"))
	if one.ClusterID("1") != moved.ClusterID("1") {
		t.Error("another address is another cluster")
	}
	if one.ClusterID("1") == one.ClusterID("2") {
		t.Error("two runs are one cluster")
	}
}

func TestErrorsNameFileLineKeyAndWhatIsExpected(t *testing.T) {
	for _, c := range []struct {
		text string
		says []string
	}{
		{fourGroups + "\nlearner 239.0.0.1 1", []string{"test.conf:6:", `"learner"`, "unknown", "learners, timeout", "cluster"}},
		{fourGroups + "port_check 1", []string{"test.conf:5:", `"port_check"`, "on or off"}},
		{fourGroups + "Timeout 1", []string{"test.conf:5:", `"Timeout"`, "unknown"}},
		{fourGroups + "ttl 1\nttl 1", []string{"test.conf:6:", `"ttl"`, "line 5", "once"}},
		{"clients 239.0.0.1 5000\nacceptors 239.0.0.1 7000\n", []string{"test.conf:2:", `"proposers"`, "multicast"}},
		{"", []string{"test.conf:1:", `"clients"`}},
		{"clients 10.0.0.1 5000", []string{"test.conf:1:", `"clients"`, "10.0.0.1 5000", "multicast"}},
		{"clients 223.255.255.255 5000", []string{`"clients"`, "multicast"}},
		{"clients 240.0.0.0 5000", []string{`"clients"`, "multicast"}},
		{"clients ff02::1 5000", []string{`"clients"`, "IPv4"}},
		{"clients ::ffff:239.0.0.1 5000", []string{`"clients"`, "IPv4"}},
		{"clients localhost 5000", []string{`"clients"`, "localhost"}},
		{"clients 239.0.0.1", []string{`"clients"`, "port"}},
		{"clients 239.0.0.1:5000", []string{`"clients"`, "like 239.0.0.1 5000"}},
		{"clients 239.0.0.1 5000 6000", []string{`"clients"`, "5000 6000"}},
		{"clients 239.0.0.1 0", []string{`"clients"`, "1 to 65535"}},
		{"clients 239.0.0.1 65536", []string{`"clients"`, "1 to 65535"}},
		{"clients 239.0.0.1 -1", []string{`"clients"`, "1 to 65535"}},
		{"clients 239.0.0.1 +5000", []string{`"clients"`, "1 to 65535"}},
		{"clients", []string{`"clients"`, "multicast"}},
		{"clients 239.0.0.1 5000\nproposers 239.0.0.2 5000\nlearners 239.0.0.1 5000", []string{"test.conf:3:", `"learners"`, "clients", "239.0.0.1:5000", "another"}},
		{"learners 239.0.0.1 5000\nclients 239.0.0.1 5000", []string{"test.conf:2:", `"clients"`, "learners"}},
		{"acceptors 10.0.0.1 7000", []string{`"acceptors"`, "like 10.0.0.1:7000"}},
		{"acceptors 10.0.0.1:7000 10.0.0.2", []string{`"acceptors"`, "like 10.0.0.1:7000"}},
		{"acceptors 10.0.0.1:0", []string{`"acceptors"`, "like 10.0.0.1:7000"}},
		{"acceptors n1:7000", []string{`"acceptors"`, "IPv4 address"}},
		{"acceptors [::1]:7000", []string{`"acceptors"`, "IPv4 address"}},
		{"acceptors 239.0.0.1:7000", []string{`"acceptors"`, "like 239.0.0.1 5000"}},
		{"acceptors 0.0.0.0:7000", []string{`"acceptors"`, "IPv4 address"}},
		{"acceptors" + strings.Repeat(" 10.0.0.1:7000", 64), []string{`"acceptors"`}},
		{"clients 10.0.0.1:5000", []string{`"clients"`, "clients need no address"}},
		{"acceptors 10.0.0.1:7000 10.0.0.1:7000", []string{"test.conf:1:", `"acceptors"`, "10.0.0.1:7000", "another"}},
		{"proposers 10.0.0.1:7000\nacceptors 10.0.0.1:7000", []string{"test.conf:2:", "proposers", "acceptors", "another"}},
		{"clients 239.0.0.1 5000\nacceptors 10.0.0.1:7000", []string{"test.conf:2:", "line 1", "remove the line of the clients"}},
		{"acceptors 10.0.0.1:7000\nclients 239.0.0.1 5000", []string{"test.conf:2:", "line 2", "remove the line of the clients"}},
		{"acceptors 10.0.0.1:7000", []string{"test.conf:1:", `"proposers"`, "like 10.0.0.1:7000"}},
		{"acceptors 10.0.0.1:7000\nproposers 10.0.0.1:6000", []string{"test.conf:1:", `"acceptors"`, "addresses is 1", "acceptor_count is 3"}},
		{"acceptors 10.0.0.1:1 10.0.0.1:2 10.0.0.1:3 10.0.0.1:4\nproposers 10.0.0.1:6000", []string{`"acceptors"`, "addresses is 4", "acceptor_count"}},
		{"timeout -0.1", []string{`"timeout"`, "-0.1", "seconds"}},
		{"timeout NaN", []string{`"timeout"`, "seconds"}},
		{"timeout Inf", []string{`"timeout"`, "seconds"}},
		{"timeout 86400.1", []string{`"timeout"`, "86400"}},
		{"timeout 1s", []string{`"timeout"`, "1s"}},
		{"acceptor_count 0", []string{`"acceptor_count"`, "1 to 63"}},
		{"acceptor_count 64", []string{`"acceptor_count"`, "1 to 63"}},
		{"acceptor_count 3.5", []string{`"acceptor_count"`, "3.5"}},
		{"ttl 0", []string{`"ttl"`, "1 to 255"}},
		{"ttl 256", []string{`"ttl"`, "1 to 255"}},
		{"interface an/interface", []string{`"interface"`, "like lo"}},
		{"interface sixteencharacter", []string{`"interface"`, "like lo"}},
		{"key_file two words", []string{`"key_file"`, "white space"}},
		{"key_file " + strings.Repeat("x", 4097), []string{`"key_file"`}},
		{"clock_tolerance 0", []string{`"clock_tolerance"`, "1 to 86400"}},
		{"clock_tolerance 86401", []string{`"clock_tolerance"`, "1 to 86400"}},
		{"clock_tolerance 0.5", []string{`"clock_tolerance"`, "whole seconds"}},
		{"cluster two words", []string{`"cluster"`, "one word"}},
		{"cluster caf\u00e9", []string{`"cluster"`, "ASCII"}},
		{"cluster " + strings.Repeat("x", 65), []string{`"cluster"`, "64"}},
	} {
		_, err := Parse("test.conf", strings.NewReader(c.text))
		if err == nil {
			t.Errorf("%q: no error", c.text)
			continue
		}
		for _, word := range c.says {
			if !strings.Contains(err.Error(), word) {
				t.Errorf("%q: error %q does not say %q", c.text, err, word)
			}
		}
	}
}

func TestHugeInputIsRefusedWithoutReadingIt(t *testing.T) {
	endless := io.LimitReader(neverEnding('#'), 1<<40)
	if _, err := Parse("test.conf", endless); err == nil || !strings.Contains(err.Error(), "65536 bytes") {
		t.Errorf("got %v", err)
	}
	if _, err := Parse("test.conf", strings.NewReader(fourGroups+strings.Repeat("#", maxBytes-len(fourGroups)))); err != nil {
		t.Errorf("a file of just the largest size: %v", err)
	}
	if _, err := Parse("test.conf", strings.NewReader(strings.Repeat("k", maxBytes))); err == nil || len(err.Error()) > 500 {
		t.Errorf("a key of 64 KiB gives an error of %d bytes", len(err.Error()))
	}
}

type neverEnding byte

func (b neverEnding) Read(p []byte) (int, error) {
	for i := range p {
		p[i] = byte(b)
	}
	return len(p), nil
}

func TestReadErrorsAreReported(t *testing.T) {
	broken := errors.New("broken disk")
	if _, err := Parse("test.conf", iotest.ErrReader(broken)); !errors.Is(err, broken) || !strings.Contains(err.Error(), "test.conf") {
		t.Errorf("got %v", err)
	}
	if _, err := Load(nil, filepath.Join(t.TempDir(), "missing.conf")); !errors.Is(err, fs.ErrNotExist) || !strings.Contains(err.Error(), "missing.conf") {
		t.Errorf("got %v", err)
	}
}

func TestLoadNamesItsPathInErrors(t *testing.T) {
	path := filepath.Join(t.TempDir(), "paxos.conf")
	must(t, os.WriteFile(path, []byte(fourGroups), 0o600))
	if c, err := Load(nil, path); err != nil || c != usual() {
		t.Errorf("got %+v, %v", c, err)
	}
	must(t, os.WriteFile(path, []byte("x"), 0o600))
	if _, err := Load(nil, path); err == nil || !strings.HasPrefix(err.Error(), path+":1:") {
		t.Errorf("got %v", err)
	}
}

func TestAKeyFileIsBesideTheConfiguration(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "paxos.conf")
	for value, want := range map[string]string{"the.key": dir + "/the.key", "keys/../the.key": dir + "/the.key", "/etc/the.key": "/etc/the.key"} {
		must(t, os.WriteFile(path, []byte(fourGroups+"key_file "+value), 0o600))
		if c, err := Load(nil, path); err != nil || c.KeyFile != want {
			t.Errorf("key_file %s: got %q, %v; want %s", value, c.KeyFile, err, want)
		}
	}
}

func TestClusterIDFollowsTheNameElseTheSettings(t *testing.T) {
	base := usual()
	change := func(f func(*Config)) Config {
		c := base
		f(&c)
		return c
	}
	named := change(func(c *Config) { c.Cluster = "blue" })
	ids := map[protocol.ClusterID]string{}
	for name, id := range map[string]protocol.ClusterID{
		"no run":          base.ClusterID(""),
		"run 1":           base.ClusterID("1"),
		"run 2":           base.ClusterID("2"),
		"other port":      change(func(c *Config) { c.Groups[2] = netip.MustParseAddrPort("239.0.0.1:7001") }).ClusterID("1"),
		"other acceptors": change(func(c *Config) { c.Acceptors = 5 }).ClusterID("1"),
		"named":           named.ClusterID(""),
		"other name":      change(func(c *Config) { c.Cluster = "green" }).ClusterID(""),
	} {
		if other, dup := ids[id]; dup || id == 0 {
			t.Errorf("%s and %s have the cluster id %s", name, other, id)
		}
		ids[id] = name
	}
	if named.ClusterID("1") != named.ClusterID("2") {
		t.Error("the run changes a named cluster")
	}
	local := change(func(c *Config) { c.Interface, c.TTL, c.Timeout = "lo", 7, time.Second })
	if local.ClusterID("1") != base.ClusterID("1") {
		t.Error("settings of one process change the cluster")
	}
}

// Stores and processes of different builds must agree: these never change.
func TestClusterIDIsFixedForEver(t *testing.T) {
	named := usual()
	named.Cluster = "blue"
	for _, c := range []struct{ got, want protocol.ClusterID }{
		{usual().ClusterID(""), 0x1f5f3edc3b607a27},
		{usual().ClusterID("run 1"), 0xf32f11a31e43bc42},
		{named.ClusterID("run 1"), 0x8dbf92e5f3f82b68},
	} {
		if c.got != c.want {
			t.Errorf("got %s, want %s", c.got, c.want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(fourGroups))
	f.Add([]byte(fourGroups + "timeout 0.1 # s\nacceptor_count 5\ninterface lo\nttl 2\ncluster c\n"))
	f.Add([]byte("clients 239.0.0.1\nlearners"))
	f.Add([]byte(onePeerPerRole))
	f.Fuzz(func(t *testing.T, text []byte) {
		c, err := Parse("fuzz.conf", strings.NewReader(string(text)))
		if err != nil {
			if c != (Config{}) || !strings.HasPrefix(err.Error(), "fuzz.conf:") || len(err.Error()) > 1000 {
				t.Errorf("error %v with %+v", err, c)
			}
			return
		}
		checkLimits(t, c)
	})
}

func checkLimits(t *testing.T, c Config) {
	seen := map[netip.AddrPort]bool{}
	addresses := c.Groups[:]
	if c.Peers != nil {
		addresses = slices.Concat(c.Peers[:]...)
	}
	for _, a := range addresses {
		if !a.Addr().Is4() || a.Addr().IsMulticast() != (c.Peers == nil) || a.Port() == 0 || seen[a] {
			t.Errorf("addresses %v", addresses)
		}
		seen[a] = true
	}
	if c.Peers != nil && (c.Groups != [protocol.Groups]netip.AddrPort{} || len(c.Peers[protocol.GroupAcceptors]) < c.Acceptors) {
		t.Errorf("groups %v beside %v, with %d acceptors", c.Groups, *c.Peers, c.Acceptors)
	}
	if c.Timeout < 0 || c.Timeout > 24*time.Hour || c.Acceptors < 1 || c.Acceptors > 63 || c.TTL < 1 || c.TTL > 255 {
		t.Errorf("out of range: %+v", c)
	}
	if c.ClockTolerance < time.Second || c.ClockTolerance > 24*time.Hour {
		t.Errorf("clock tolerance %v", c.ClockTolerance)
	}
	if len(c.Interface) > 15 || len(c.Cluster) > 64 {
		t.Errorf("too long: %+v", c)
	}
}
