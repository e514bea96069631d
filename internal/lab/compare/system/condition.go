package system

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// Condition describes the network and the disks.
type Condition struct {
	Name      string
	RoundTrip time.Duration // added between any two processes
	Sync      time.Duration // added to each fsync and fdatasync
	// Congestion is the congestion control of TCP; empty: that of the machine. BBR
	// paces packets, which adds latency to a lightly loaded connection with a long round trip.
	Congestion string `json:",omitempty"`
}

// congestionFile belongs to the network namespace of the thread that opens it.
const congestionFile = "/proc/sys/net/ipv4/tcp_congestion_control"

// Congestion returns the congestion control of TCP in this process's network namespace, if it is known.
func Congestion() string {
	name, _ := os.ReadFile(congestionFile)
	return strings.TrimSpace(string(name))
}

// The conditions of the comparison.
var (
	OneHost = Condition{Name: "host"}
	Zones   = Condition{Name: "zones", RoundTrip: time.Millisecond, Sync: 2 * time.Millisecond}
	Regions = Condition{Name: "regions", RoundTrip: 20 * time.Millisecond}

	Conditions = []Condition{OneHost, Zones, Regions}
)

// Run runs a command under the condition. It returns the name of what delayed the packets, if any.
// Without root, a condition without delays uses the host's own loopback.
func (c Condition) Run(cmd *exec.Cmd) (delayedBy string, err error) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		// The namespace and the filter belong to this thread and to what it starts.
		// It is never unlocked, so the runtime does not use it for another goroutine.
		runtime.LockOSThread()
		delayedBy, err = c.run(cmd)
	}()
	<-done
	if err != nil {
		err = fmt.Errorf("condition %s: %w", c.Name, err)
	}
	return delayedBy, err
}

func (c Condition) run(cmd *exec.Cmd) (delayedBy string, err error) {
	delays := c.RoundTrip > 0 || c.Sync > 0
	if err := unix.Unshare(unix.CLONE_NEWNET); errors.Is(err, unix.EPERM) && !delays && c.Congestion == "" {
		return "", cmd.Run()
	} else if err != nil {
		return "", fmt.Errorf("create a network namespace: %w; run as root, or use --conditions host", err)
	}
	if err := loopbackUp(); err != nil {
		return "", fmt.Errorf("set up the loopback: %w", err)
	}
	if c.Congestion != "" {
		if err := os.WriteFile(congestionFile, []byte(c.Congestion), 0); err != nil {
			return "", fmt.Errorf("set the congestion control %s: %w; see net.ipv4.tcp_allowed_congestion_control", c.Congestion, err)
		}
	}
	if c.RoundTrip > 0 {
		var stop func() error
		if delayedBy, stop, err = delayPackets(c.RoundTrip / 2); err != nil {
			return "", err
		}
		defer func() { err = errors.Join(err, stop()) }()
	}
	if c.Sync > 0 {
		var stop func() error
		if stop, err = delaySyncs(c.Sync); err != nil {
			return "", err
		}
		defer func() { err = errors.Join(err, stop()) }()
	}
	if err := cmd.Start(); err != nil {
		return "", err
	}
	if delays {
		// The delays must end on time while the command keeps all processors busy.
		// The command has started, so it does not inherit the priority.
		defer RaisePriority(os.Getpid())()
	}
	return delayedBy, cmd.Wait()
}

func loopbackUp() error {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	request, err := unix.NewIfreq("lo")
	if err != nil {
		return err
	}
	request.SetUint16(unix.IFF_UP | unix.IFF_LOOPBACK | unix.IFF_MULTICAST)
	return unix.IoctlIfreq(fd, unix.SIOCSIFFLAGS, request)
}
