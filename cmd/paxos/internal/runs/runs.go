package runs

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"paxos/protocol"
)

// Run is a process of another run.
type Run struct {
	Name string // role and ID, like acceptor-1
	PID  int
	User string // name, or number if the user has no name
	Dir  string // end of the path of its working directory

	uid    string
	folder string // checksum of the whole path: most are too long for a socket's name
}

func (r Run) String() string {
	return fmt.Sprintf("%s, process %d of user %s, in %q", r.Name, r.PID, r.User, r.Dir)
}

// Enter returns a process of the cluster that belongs to another run, or nil if there
// is none. For a role, this is a process with the same role and ID that was started
// in another directory, because the two would conflict. For a client, it is a role of
// another user, if no role belongs to the client's user or to root. If there is no
// other run, Enter registers a role until its process ends. It may be called
// repeatedly. On systems without /proc it returns an error, which callers may ignore.
func Enter(cluster protocol.ClusterID, self protocol.Peer, dir string) (*Run, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, fmt.Errorf("look for other runs: %w", err)
	}
	list, err := os.ReadFile("/proc/net/unix")
	if err != nil {
		return nil, fmt.Errorf("look for other runs: %w", err)
	}
	prefix := fmt.Sprintf("@paxos/%s/", cluster)
	all := parse(string(list), prefix)
	me := Run{
		Name: fmt.Sprintf("%s-%d", self.Role, self.ID), PID: os.Getpid(), Dir: dir,
		uid: owner(), folder: fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(dir))),
	}
	if self.Role == protocol.RoleClient {
		const root = "0" // whose roles serve all users
		if len(all) == 0 || me.uid == root || slices.ContainsFunc(all, func(r Run) bool { return r.uid == me.uid || r.uid == root }) {
			return nil, nil
		}
		return &all[0], nil
	}
	if i := slices.IndexFunc(all, func(r Run) bool { return r.Name == me.Name && r.folder != me.folder }); i >= 0 {
		return &all[i], nil
	}
	socket, err := net.ListenPacket("unixgram", me.socket(prefix))
	if err != nil && !errors.Is(err, syscall.EADDRINUSE) { // in use: this process has bound it already
		return nil, fmt.Errorf("make this process known to other runs: %w", err)
	}
	sockets.Store(socket, true)
	return nil, nil
}

// sockets holds the sockets of Enter, which would be closed as garbage otherwise.
var sockets sync.Map

// owner returns the ID of the user who started the process, even through sudo.
func owner() string { return cmp.Or(os.Getenv("SUDO_UID"), strconv.Itoa(os.Getuid())) }

// maxSocket is the maximum length of a socket's name, in bytes, with its leading @.
const maxSocket = 107

// socket returns the name of the socket that registers a process.
func (r Run) socket(prefix string) string {
	name := fmt.Sprintf("%s%s/%s/%s/%d/", prefix, r.uid, r.Name, r.folder, r.PID)
	if most := maxSocket - len(name); len(r.Dir) > most {
		return name + "..." + r.Dir[len(r.Dir)-most+3:]
	}
	return name + r.Dir
}

// parse returns the processes that the sockets in a list register.
func parse(list, prefix string) (all []Run) {
	for line := range strings.SplitSeq(list, "\n") {
		_, socket, _ := strings.Cut(line, " "+prefix)
		f := strings.SplitN(socket, "/", 5)
		if len(f) < 5 {
			continue
		}
		if pid, err := strconv.Atoi(f[3]); err == nil {
			all = append(all, Run{uid: f[0], User: userName(f[0]), Name: f[1], folder: f[2], PID: pid, Dir: f[4]})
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
