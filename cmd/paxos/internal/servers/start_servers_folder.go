package servers

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"paxos/cmd/paxos/internal/cli"
	"paxos/inspect"
	"paxos/internal/discovery"
	"paxos/internal/lab/local/servers"
	"paxos/internal/node"
	"paxos/internal/sys/config"
	"paxos/internal/sys/input"
	"paxos/internal/sys/terminal"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
	"paxos/vfs"
)

// The files of start-servers in its folder, beside those of package servers.
const (
	folderLock = "start-servers.lock"
	// startedFile is the cluster file of the child processes. The user's file may be a pipe, or have its lines in another order.
	startedFile = "start-servers.cluster"
)

const chooseFolder = "name a folder with --data-dir DIR, or use --temporary for a list that the next start does not continue"

// isStream reports whether a name is that of a pipe or of standard input, and so has no folder beside it.
func isStream(file string) bool {
	info, err := os.Stat(file)
	// /dev/stdin is a regular file if the shell has redirected one.
	return file == input.Stdin || err == nil && !info.IsDir() && (!info.Mode().IsRegular() || filepath.Dir(file) == "/dev")
}

// lockFolder creates the folder for the servers of a cluster file if it is missing, and locks it.
func (f *startServersFlags) lockFolder(file string) (dir string, lock io.Closer, err error) {
	switch {
	case f.temporary:
		if dir, err = os.MkdirTemp("", "paxos-servers-"); err != nil {
			return "", nil, err
		}
	case f.dataDir != "":
		dir = f.dataDir
	default:
		dir = file + ".data"
	}
	if err = (vfs.OS{}).MkdirAll(dir); err == nil {
		lock, err = vfs.OS{}.Lock(filepath.Join(dir, folderLock))
	}
	switch {
	case errors.Is(err, vfs.ErrLocked):
		err = cli.Fail(cli.ExitRefused, fmt.Errorf("another start-servers uses %s; use its servers, or stop it first", dir))
	case err != nil && !f.temporary && f.dataDir == "":
		err = cli.Fail(cli.ExitUsage, fmt.Errorf("cannot keep the list beside the cluster file: %w; %s", err, chooseFolder))
	}
	return dir, lock, err
}

// keptList is what the stores in the folder of start-servers record about their cluster.
type keptList struct {
	members list.Members               // of the store that knows the most; empty: no store can be read
	decided protocol.Instance          // in that store
	numbers map[protocol.NodeID]int    // N of each store's folder server-N; a repaired server has another id
	moved   map[protocol.NodeID]string // see 'paxos member move'
}

// readKeptList reads the stores in dir. It changes nothing.
func readKeptList(dir string) (*keptList, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	k := &keptList{numbers: map[protocol.NodeID]int{}, moved: map[protocol.NodeID]string{}}
	for _, e := range entries {
		digits, found := strings.CutPrefix(e.Name(), "server-")
		if n, err := strconv.Atoi(digits); found && err == nil {
			k.readStore(filepath.Join(dir, e.Name()), n)
		}
	}
	return k, nil
}

// readStore adds the store in the folder server-N. If it is damaged, its server will report that, with the remedy.
func (k *keptList) readStore(dir string, n int) {
	id := protocol.NodeID(n)
	folder, err := inspect.Open(dir, inspect.Options{})
	if errors.Is(err, storage.ErrNotFormatted) {
		return
	}
	if err == nil {
		defer folder.Close()
		if identity, ok := folder.Identity(); ok {
			id = identity.ID
		}
		if s := folder.State(); s.Known != nil && s.Decided() >= k.decided {
			k.members = s.Known.Members()
			k.decided = s.Decided()
		}
	}
	if k.numbers[id] != int(id) { // a copy under another number must not replace the original
		k.numbers[id] = n
		k.moved[id], _ = discovery.ReadMoved(dir)
	}
}

// choose returns the addresses and numbers of the servers to start for the lines of a cluster
// file. complete is false if the file lacks one of them, or has a line that the list does not know.
func (k *keptList) choose(lines []string) (addresses []string, numbers []int, complete bool) {
	if len(k.members.Voters) == 0 {
		return lines, nil, true
	}
	complete = true
	var known []string
	for _, m := range k.members.First { // the line of a removed server may stay
		known = append(known, m.Address)
	}
	for _, m := range k.members.All() {
		if to := k.moved[m.ID]; to != "" {
			m.Address = to
		}
		known = append(known, m.Address)
		n := k.numbers[m.ID]
		if n == 0 && k.members.Epoch == 0 { // the first start ended before this store was made
			n = int(m.ID)
		}
		listed := hasAddress(lines, m.Address)
		leaving := !protocol.HasMember(k.members.Voters, m.ID) && !protocol.HasMember(k.members.Learners, m.ID)
		if n == 0 || leaving && !listed {
			continue
		}
		addresses = append(addresses, m.Address)
		numbers = append(numbers, n)
		complete = complete && listed
	}
	return addresses, numbers, complete && !slices.ContainsFunc(lines, func(line string) bool { return !hasAddress(known, line) })
}

func hasAddress(addresses []string, address string) bool {
	return slices.ContainsFunc(addresses, func(a string) bool { return node.SameAddress(a, address) || config.SameAddress(a, address) })
}

// prepareServers returns the options for the servers of a cluster file, whose folder is locked. It
// refuses addresses that do not fit the stores: such servers would fail one by one, or wait for ever.
func prepareServers(dir, file string, lines []string, report func(string, ...any)) (o servers.Options, err error) {
	kept, err := readKeptList(dir)
	if err != nil {
		return o, err
	}
	addresses, numbers, complete := kept.choose(lines)
	switch {
	case len(addresses) == 0:
		return o, cli.Fail(cli.ExitRefused, fmt.Errorf("all servers in %s were removed from their cluster; for a new list, use --temporary, or --data-dir with a new folder", dir))
	case !complete:
		return o, cli.Fail(cli.ExitRefused, fmt.Errorf("%s has other addresses than the list in %s, whose servers are at %s\n"+
			"  to continue the list, put those addresses in the file\n"+
			"  to take it to the new addresses, run for each server: paxos member move %s HOST:PORT\n"+
			"  to add or remove a server, continue the list, and use paxos member add or remove\n"+
			"  for a new list, as after a first start that has failed, delete %s, or use either --temporary, or --data-dir with a new folder",
			input.Name(file), dir, strings.Join(addresses, ", "), terminal.ShellWords(filepath.Join(dir, "server-N")), terminal.ShellWords(dir)))
	}
	for _, line := range lines {
		if !hasAddress(addresses, line) {
			report("%s is not started: it was removed, or its store is not in %s", line, dir)
		}
	}
	o = servers.Options{Dir: dir, File: filepath.Join(dir, startedFile), Numbers: numbers}
	return o, vfs.Replace(vfs.OS{}, o.File, []byte(strings.Join(addresses, "\n")+"\n"))
}
