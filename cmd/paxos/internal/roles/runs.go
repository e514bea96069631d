package roles

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"paxos/protocol"
)

// hostRun is a process of another run.
type hostRun struct {
	Name string // role and ID, like acceptor-1
	PID  int
	User string // name, or number if the user has no name
	Dir  string // end of the path of its working directory

	uid    string
	folder string // checksum of the whole path: most are too long for a socket's name
}

func (r hostRun) String() string {
	return fmt.Sprintf("%s, process %d of user %s, in %q", r.Name, r.PID, r.User, r.Dir)
}

// runCluster identifies the processes that hear each other.
type runCluster struct {
	ID protocol.ClusterID
	// Defaults is set if this process has the default settings, so that it may meet the others by accident.
	Defaults bool
}

// prefix returns how the names of the sockets of the cluster's roles begin.
func (c runCluster) prefix() string {
	if c.Defaults {
		return fmt.Sprintf("@paxos/%s/", c.ID)
	}
	return fmt.Sprintf("@paxos/%s+/", c.ID)
}

// enterRun registers a role until leave is called or the process ends. If the same role and ID
// runs in the cluster from another directory, enterRun returns that process instead.
// On systems without /proc it returns an error, which callers may ignore. leave is never nil.
func enterRun(c runCluster, self protocol.Peer, dir string) (other *hostRun, leave func(), err error) {
	leave = func() {}
	if dir, err = filepath.Abs(dir); err != nil {
		return nil, leave, fmt.Errorf("look for other runs: %w", err)
	}
	me := hostRun{
		Name: fmt.Sprintf("%s-%d", self.Role, self.ID), PID: os.Getpid(), Dir: dir,
		uid: owner(), folder: fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(dir))),
	}
	// Binding comes first, so that of two processes that start together at least one sees the other.
	socket, err := net.ListenPacket("unixgram", me.socket(c.prefix()))
	if err != nil {
		return nil, leave, fmt.Errorf("make this process known to other runs: %w", err)
	}
	leave = func() { _ = socket.Close() } // it has no data to lose
	all, err := registered(runCluster{ID: c.ID, Defaults: true}, runCluster{ID: c.ID})
	// A second start from the same folder is left to the lock of the store, whose message is more precise.
	if i := slices.IndexFunc(all, func(r hostRun) bool { return r.Name == me.Name && r.folder != me.folder }); i >= 0 {
		leave()
		return &all[i], leave, nil
	}
	return nil, leave, err
}

// ofOtherUser returns a role that a client would reach by accident, or nil: both have the default
// settings, and no such role belongs to the client's user or to root. Errors are like those of enterRun.
func ofOtherUser(c runCluster) (*hostRun, error) {
	const root = "0" // whose roles serve all users
	me := owner()
	if !c.Defaults || me == root {
		return nil, nil
	}
	all, err := registered(c)
	if len(all) == 0 || slices.ContainsFunc(all, func(r hostRun) bool { return r.uid == me || r.uid == root }) {
		return nil, err
	}
	return &all[0], nil
}

// registered returns the roles that have entered one of the clusters.
func registered(clusters ...runCluster) (all []hostRun, err error) {
	list, err := os.ReadFile("/proc/net/unix")
	if err != nil {
		return nil, fmt.Errorf("look for other runs: %w", err)
	}
	for _, c := range clusters {
		all = append(all, parse(string(list), c.prefix())...)
	}
	return all, nil
}

// owner returns the ID of the user who started the process, even through sudo.
func owner() string { return cmp.Or(os.Getenv("SUDO_UID"), strconv.Itoa(os.Getuid())) }

// maxSocket is the maximum length of a socket's name, in bytes, with its leading @.
const maxSocket = 107

// socket returns the name of the socket that registers a process.
func (r hostRun) socket(prefix string) string {
	name := fmt.Sprintf("%s%s/%s/%s/%d/", prefix, r.uid, r.Name, r.folder, r.PID)
	if most := maxSocket - len(name); len(r.Dir) > most {
		return name + "..." + r.Dir[len(r.Dir)-most+3:]
	}
	return name + r.Dir
}

// parse returns the processes that the sockets in a list register.
func parse(list, prefix string) (all []hostRun) {
	for line := range strings.SplitSeq(list, "\n") {
		_, socket, _ := strings.Cut(line, " "+prefix)
		f := strings.SplitN(socket, "/", 5)
		if len(f) < 5 {
			continue
		}
		if pid, err := strconv.Atoi(f[3]); err == nil {
			all = append(all, hostRun{uid: f[0], User: userName(f[0]), Name: f[1], folder: f[2], PID: pid, Dir: f[4]})
		}
	}
	return all
}

func userName(id string) string {
	if u, err := user.LookupId(id); err == nil {
		return u.Username
	}
	return id
}

// ListenerUser returns the user whose process listens on this host at
// the TCP port of a host:port. It returns "" if the user is unknown,
// or if several users listen at the port on different addresses.
func ListenerUser(address string) string {
	_, port, _ := net.SplitHostPort(address)
	number, err := strconv.ParseUint(port, 10, 16)
	if err != nil {
		return ""
	}
	var users []string
	for _, file := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		list, _ := os.ReadFile(file) // proc(5): sl local_address rem_address st queues timer retrnsmt uid ...
		for line := range strings.Lines(string(list)) {
			const local, state, uid, listens = 1, 3, 7, "0A"
			if f := strings.Fields(line); len(f) > uid && f[state] == listens && strings.HasSuffix(f[local], fmt.Sprintf(":%04X", number)) {
				users = append(users, f[uid])
			}
		}
	}
	if slices.Sort(users); len(slices.Compact(users)) != 1 {
		return ""
	}
	return userName(users[0])
}
