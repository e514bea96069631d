package multicast

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strconv"
	"strings"
)

// ErrInterface is returned by Open when the interface in Options does not exist or
// is down. It may come up later.
var ErrInterface = errors.New("network interface not up")

// findInterface returns the interface with the given name, or chooses one if name is empty.
func findInterface(name string, group netip.AddrPort) (*net.Interface, error) {
	if name == "" {
		return defaultInterface(group)
	}
	ifi, err := interfaceByName(name)
	if err != nil {
		return nil, fmt.Errorf("multicast: interface %q: %w: %w; this host has %s", name, ErrInterface, err, listInterfaces())
	}
	if ifi.Flags&net.FlagUp == 0 {
		return nil, fmt.Errorf("multicast: interface %q: %w: bring it up (ip link set %s up) or name another; this host has %s", name, ErrInterface, name, listInterfaces())
	}
	return ifi, nil
}

// interfaceByName returns the interface with the given name. "lo" is the loopback interface also
// where it has another name, such as lo0 on macOS.
func interfaceByName(name string) (*net.Interface, error) {
	ifi, err := net.InterfaceByName(name)
	if err == nil || name != "lo" {
		return ifi, err
	}
	all, _ := net.Interfaces()
	for i := range all {
		if all[i].Flags&net.FlagLoopback != 0 {
			return &all[i], nil
		}
	}
	return nil, err
}

// defaultInterface returns the interface of the system's route to the group, otherwise the first one that
// is up and supports multicast, otherwise loopback.
func defaultInterface(group netip.AddrPort) (*net.Interface, error) {
	all, err := net.Interfaces()
	if err != nil {
		return nil, fmt.Errorf("multicast: listing the network interfaces: %w", err)
	}
	if ifi := routeInterface(all, group); ifi != nil {
		return ifi, nil
	}
	for _, want := range []net.Flags{net.FlagUp | net.FlagMulticast, net.FlagUp | net.FlagLoopback} {
		for i := range all {
			if all[i].Flags&want == want {
				return &all[i], nil
			}
		}
	}
	return nil, fmt.Errorf("multicast: %w: bring one up (ip link set lo up); this host has %s", ErrInterface, listInterfaces())
}

// routeInterface returns the interface of the route to the group in the main routing table, or nil if
// there is none. The longest matching prefix wins, then the lowest metric.
func routeInterface(all []net.Interface, group netip.AddrPort) *net.Interface {
	table, err := os.ReadFile("/proc/thread-self/net/route")
	if err != nil {
		return nil
	}
	name := lookUpRoute(string(table), group.Addr())
	for i := range all {
		if all[i].Name == name && all[i].Flags&net.FlagUp != 0 {
			return &all[i]
		}
	}
	return nil
}

// lookUpRoute returns the interface for addr in the text of /proc/net/route. After a header, each line
// has interface, destination, gateway, flags, two counters, metric and mask.
func lookUpRoute(table string, addr netip.Addr) string {
	const up, reject = 0x1, 0x200 // route flags
	found, foundMask, foundMetric := "", uint32(0), 0
	four := addr.As4()
	a := binary.BigEndian.Uint32(four[:])
	for line := range strings.Lines(table) {
		f := strings.Fields(line)
		if len(f) < 8 {
			continue
		}
		destination, err1 := routeAddress(f[1])
		mask, err2 := routeAddress(f[7])
		flags, err3 := strconv.ParseUint(f[3], 16, 32)
		metric, err4 := strconv.Atoi(f[6])
		if errors.Join(err1, err2, err3, err4) != nil || flags&(up|reject) != up || a&mask != destination {
			continue
		}
		if found == "" || mask > foundMask || mask == foundMask && metric < foundMetric {
			found, foundMask, foundMetric = f[0], mask, metric
		}
	}
	return found
}

// routeAddress decodes an address in /proc/net/route: its four bytes as a
// hexadecimal number in native byte order.
func routeAddress(hex string) (uint32, error) {
	n, err := strconv.ParseUint(hex, 16, 32)
	var b [4]byte
	binary.NativeEndian.PutUint32(b[:], uint32(n))
	return binary.BigEndian.Uint32(b[:]), err
}

// listInterfaces returns the names of the host's interfaces, for error messages.
func listInterfaces() string {
	all, err := net.Interfaces()
	if err != nil || len(all) == 0 {
		return "no interfaces"
	}
	names := make([]string, len(all))
	for i, ifi := range all {
		names[i] = ifi.Name
		if ifi.Flags&net.FlagUp == 0 {
			names[i] += " (down)"
		}
	}
	return strings.Join(names, ", ")
}
