package datadir

import (
	"strings"

	"paxos/protocol"
)

// The code that finds a store unusable does not know who runs it. So its message has these
// phrases, which fit a list server and any program. A caller that knows more rewords them; see Reader.
const (
	// Init is the option that formats a folder.
	Init = "--init (Options.Init)"
	// Rejoin replaces the node of a Go program, which does not answer the requests of paxos repair rebuild.
	Rejoin = "RemoveMember, AddMember, then start it with an empty folder and Options.Join"
	// Rebuild is the remedy for one store.
	Rebuild = "rebuild the store (paxos repair rebuild; in a Go program: " + Rejoin + ")"
	// WithoutMajority is the remedy that remains if no store can be rebuilt.
	WithoutMajority = "if no majority of the voters can run, stop all servers, and run 'paxos repair new-cluster' with all their folders that have a store"

	// Remedy is the remedy for a store that cannot take part.
	Remedy = "keep the folder, and " + Rebuild + "; " + WithoutMajority + " (docs/reference/recovery.md)"
	// DisplacedRemedy is the remedy for a store that has ended because a file is no longer in place.
	DisplacedRemedy = "if a file was moved, move it back; otherwise " + Remedy
	// NoStoreRemedy is the remedy for a folder without any part of a store.
	NoStoreRemedy = "name the right folder, or start once with " + Init + " if the cluster is new; if the store is lost, " + Rebuild
	// NoIdentityRemedy is the remedy for a store without its identity file. It does not suggest restoring
	// the file, because the store could have forgotten votes and would vote again.
	NoIdentityRemedy = "keep the folder, which 'paxos inspect store' can show, and " + Rebuild + "; " + WithoutMajority
	// UnfinishedRemedy is for such a folder that may never have had a store.
	UnfinishedRemedy = "if its first start was interrupted, start it with " + Init + ", which refuses where anything is stored"
)

// Reader rewords remedies for the one who must follow them. The zero value changes nothing.
type Reader struct {
	phrases []string // pairs of an old and a new phrase
}

const (
	withoutAcceptors = "if no majority of the acceptors can run, 'paxos export' the list, and send it to a new cluster with 'paxos client'"
	restart          = "start it again, and it rebuilds the store"
)

var (
	forProgram  = Reader{[]string{Init, "Options.Init", Rebuild, "replace the node (" + Rejoin + ")"}}
	forAcceptor = Reader{[]string{
		Init, "--init",
		Rebuild, "replace the acceptor ('paxos acceptors add' a new id, start that with --join and an empty folder, and once it votes, 'paxos acceptors remove' the old id)",
		WithoutMajority, withoutAcceptors,
	}}
	forOtherRole = Reader{[]string{
		Init, "--init",
		"if the cluster is new", "if this process is new",
		Rebuild, "rebuild the store (paxos repair rebuild DIR --from FOLDER, with the folder of a stopped acceptor; " +
			"if the identity is lost, add --id, and name the folder of a stopped process of this role)",
		WithoutMajority, withoutAcceptors,
	}}

	// Restarting is for a node that has ended, and replaces its store at the next start.
	Restarting = Reader{[]string{DisplacedRemedy, restart, Remedy, restart}}
	// Automatic leaves the remedies out, for a node that replaces its store by itself.
	Automatic = Reader{[]string{
		": " + Remedy, "",
		"; " + Remedy, "",
		"; " + DisplacedRemedy, "",
		", or " + Remedy, "",
		": " + NoStoreRemedy, "",
		"; " + NoIdentityRemedy, "",
		"; " + UnfinishedRemedy, "",
	}}
)

// ReaderOf returns the Reader for a process. One without a state machine may be a list server or a program.
func ReaderOf(role protocol.Role, hasMachine bool) Reader {
	switch {
	case role == protocol.RoleAcceptor:
		return forAcceptor
	case role == protocol.RoleProposer, role == protocol.RoleLearner:
		return forOtherRole
	case hasMachine:
		return forProgram
	}
	return Reader{}
}

// Text returns a message with the remedies for r.
func (r Reader) Text(message string) string {
	return strings.NewReplacer(r.phrases...).Replace(message)
}

// Err is Text for an error, which may be nil.
func (r Reader) Err(err error) error {
	if err == nil {
		return nil
	}
	if text := r.Text(err.Error()); text != err.Error() {
		return reworded{text: text, cause: err}
	}
	return err
}

type reworded struct {
	text  string
	cause error
}

func (e reworded) Error() string { return e.text }
func (e reworded) Unwrap() error { return e.cause }
