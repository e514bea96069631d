package servers

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"paxos/internal/lab/local/process"
	"paxos/internal/sys/config"
)

// Network is a bridge with a port for each server, each in its own network
// namespace. The namespaces have no names. Each belongs to an idle process that
// is killed when this process ends, for whatever reason, so that no part of the
// network remains. The network is isolated from the outside in both directions.
//
// NetworkPossible checks the requirements.
type Network struct {
	holders *process.Set
	spaces  []string // paths of the namespaces: that of the bridge, then those of the servers
}

// NetworkPossible returns an error that names what this machine lacks for a Network.
func NetworkPossible() error {
	if err := process.Namespaces(); err != nil {
		return err
	}
	return process.Installed("ip", "nsenter", "iptables-restore")
}

// NewNetwork creates a network for count servers. The caller must call Close.
func NewNetwork(count int) (*Network, error) {
	n := &Network{holders: process.NewSet()}
	if err := n.build(count); err != nil {
		n.Close()
		return nil, fmt.Errorf("create a network: %w", err)
	}
	return n, nil
}

func (n *Network) build(count int) error {
	for range count + 1 {
		if err := n.addSpace(); err != nil {
			return err
		}
	}
	if err := n.ip(0, "link add bridge0 type bridge", "addr add "+n.Host(bridgeHost)+"/24 dev bridge0", "link set bridge0 up"); err != nil {
		return err
	}
	for i := 1; i <= count; i++ {
		if err := n.connect(i); err != nil {
			return err
		}
	}
	return nil
}

// addSpace starts a process in a new namespace.
func (n *Network) addSpace() error {
	p, err := n.holders.Start(process.Spec{
		Name: "holder of a network namespace", Binary: "/bin/sleep", Args: []string{"infinity"},
		Log: os.DevNull, NewNetwork: true,
	})
	if err != nil {
		return err
	}
	n.spaces = append(n.spaces, fmt.Sprintf("/proc/%d/ns/net", p.Pid()))
	return n.ip(len(n.spaces)-1, "link set lo up")
}

// connect connects server i to the bridge.
func (n *Network) connect(i int) error {
	holder := strings.Split(n.spaces[i], "/")[2]
	port := "port" + strconv.Itoa(i)
	err := n.ip(0, "link add "+port+" type veth peer name eth0 netns "+holder, "link set "+port+" master bridge0", "link set "+port+" up")
	if err != nil {
		return err
	}
	return n.ip(i, "addr add "+n.Host(i)+"/24 dev eth0", "link set eth0 up")
}

// bridgeHost is the host number of the bridge.
const bridgeHost = 254

// Host returns the IP address of server i.
func (n *Network) Host(i int) string { return fmt.Sprintf("10.77.0.%d", i) }

// Within returns the command that runs a program in the namespace of server i.
func (n *Network) Within(i int) []string { return []string{"nsenter", "--net=" + n.spaces[i], "--"} }

// Place makes a member run in the namespace of server i. No other host reaches the namespaces, so it needs
// no secret. A variable says so, because earlier releases and users' programs would refuse a flag.
func (n *Network) Place(member *process.Spec, i int) {
	member.Within = n.Within(i)
	member.Env = []string{"PAXOS_INSECURE=true"}
}

// ip runs iproute2 commands in one of the namespaces.
func (n *Network) ip(space int, commands ...string) error {
	for _, c := range commands {
		if err := n.run(space, "", append([]string{"ip"}, strings.Fields(c)...)...); err != nil {
			return err
		}
	}
	return nil
}

func (n *Network) run(space int, stdin string, command ...string) error {
	line := append(n.Within(space), command...)
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Stdin = strings.NewReader(stdin)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", strings.Join(command, " "), err, strings.TrimSpace(string(out)))
	}
	return nil
}

// DialContext dials from the bridge, which reaches every server
// regardless of partitions. address must be an IP address and port.
func (n *Network) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	var conn net.Conn
	err := n.Beside(func() (err error) {
		conn, err = new(net.Dialer).DialContext(ctx, network, address)
		return err
	})
	return conn, err
}

// Addresses returns a host:port for each of count servers.
// Without a network, if n is nil, they are free addresses on 127.0.0.1.
func (n *Network) Addresses(count int) (all []string, err error) {
	if n == nil {
		return FreeAddresses(count)
	}
	for i := range count {
		all = append(all, n.Host(i+1)+":"+strconv.Itoa(config.DefaultPort))
	}
	return all, nil
}

// Client returns an HTTP client that reaches the servers in the network, or on this host if n is nil.
func (n *Network) Client(security *tls.Config) *http.Client {
	t := &http.Transport{TLSClientConfig: security, MaxIdleConnsPerHost: 16, IdleConnTimeout: 10 * time.Second}
	if n != nil {
		t.DialContext = n.DialContext
	}
	return &http.Client{Transport: t}
}

// Partition divides the servers into groups. A server receives packets only
// from servers in the same group; a server in no group receives none from
// others. Clients reach all servers. Partition replaces an earlier partition.
func (n *Network) Partition(groups ...[]int) error {
	for i := 1; i < len(n.spaces); i++ {
		var deaf []int
		for j := 1; j < len(n.spaces); j++ {
			together := slices.ContainsFunc(groups, func(g []int) bool { return slices.Contains(g, i) && slices.Contains(g, j) })
			if i != j && !together {
				deaf = append(deaf, j)
			}
		}
		if err := n.Deafen(i, deaf...); err != nil {
			return fmt.Errorf("partition: %w", err)
		}
	}
	return nil
}

// Heal ends every partition.
func (n *Network) Heal() error {
	for i := 1; i < len(n.spaces); i++ {
		if err := n.Deafen(i); err != nil {
			return fmt.Errorf("heal the network: %w", err)
		}
	}
	return nil
}

// Deafen makes server i drop all packets from the given servers, which still receive
// its own: a partition in one direction. It replaces the rules of server i atomically.
func (n *Network) Deafen(i int, to ...int) error {
	rules := "*filter\n:INPUT ACCEPT [0:0]\n"
	for _, j := range to {
		rules += "-A INPUT -s " + n.Host(j) + " -j DROP\n"
	}
	return n.run(i, rules+"COMMIT\n", "iptables-restore")
}

// Close removes the network. Processes that still run in
// it can only communicate within their own namespace.
func (n *Network) Close() { n.holders.Close() }

// Interfaces of a Network: that of every server, and that of the bridge, for clients.
const (
	PortInterface   = "eth0"
	BridgeInterface = "bridge0"
)

// AllowMulticast makes the bridge forward multicast to all of its ports. The
// namespaces have no route to the outside, so the traffic stays among them.
func (n *Network) AllowMulticast() error {
	if err := n.ip(0, "link set "+BridgeInterface+" type bridge mcast_snooping 0"); err != nil {
		return fmt.Errorf("enable multicast: %w", err)
	}
	for i := range n.spaces {
		device := PortInterface
		if i == 0 {
			device = BridgeInterface
		}
		if err := n.ip(i, "route add 224.0.0.0/4 dev "+device); err != nil {
			return fmt.Errorf("enable multicast: %w", err)
		}
	}
	return nil
}

// Lose makes server i drop percent, 0 to 100, of the packets from the given
// servers, at random. Server 0 represents the clients on the bridge. Lose
// replaces the previous setting of server i and is independent of partitions.
func (n *Network) Lose(i, percent int, from ...int) error {
	rules := "*mangle\n:INPUT ACCEPT [0:0]\n"
	for _, j := range from {
		if j == 0 {
			j = bridgeHost
		}
		if percent > 0 {
			rules += fmt.Sprintf("-A INPUT -s %s -m statistic --mode random --probability %.2f -j DROP\n", n.Host(j), float64(percent)/100)
		}
	}
	if err := n.run(i, rules+"COMMIT\n", "iptables-restore"); err != nil {
		return fmt.Errorf("drop packets: %w", err)
	}
	return nil
}

// Beside calls f on a thread in the network namespace of the bridge. The sockets that
// f opens stay in this namespace, unless f leaves it to other goroutines to open them.
func (n *Network) Beside(f func() error) error {
	result := make(chan error, 1)
	go func() {
		runtime.LockOSThread() // never unlocked: this thread, now in another namespace, must end
		err := process.EnterNetwork(n.spaces[0])
		if err == nil {
			err = f()
		}
		result <- err
	}()
	return <-result
}
