package inspect

import (
	"fmt"

	"paxos/internal/folder/datadir"
	"paxos/internal/sys/terminal"
	"paxos/protocol"
)

// Remedy returns the steps that repair the store if it is damaged, as lines for people.
func (f *Folder) Remedy() []string {
	var first string
	switch verdict := f.latestVerdict(); {
	case verdict.State == datadir.Diverged, verdict.State == datadir.Outdated:
		first = "keep the folder, and replace its store:"
	case !verdict.Fit():
		return []string{"see the line on " + verdict.Path} // the verdict has its own remedy
	case f.first.inUse():
		first = "leave it running: it repairs most damage from its peers. If the damage stays, stop it:"
	default:
		first = "start it: it repairs most damage from its peers. If it exits with 3 or 5:"
	}
	steps := []string{first}
	for _, step := range f.replacement() {
		steps = append(steps, "  "+step)
	}
	return append(steps, "this needs an intact majority; without one, see docs/reference/recovery.md")
}

// replacement returns the steps that replace the store. A voter needs a new number (rule 10).
func (f *Folder) replacement() []string {
	switch role := f.first.identity.Role; {
	case role == protocol.RoleAcceptor:
		return []string{
			"paxos acceptors add NEW_ID --config FILE",
			"paxos acceptor --id NEW_ID --config FILE --join",
			fmt.Sprintf("paxos acceptors remove %s --config FILE  (once the new acceptor votes)", f.first.identity.ID),
		}
	case role == protocol.RoleProposer, role == protocol.RoleLearner:
		steps := []string{fmt.Sprintf("paxos repair rebuild %s --from DIR  (of a stopped acceptor)", terminal.ShellWords(f.dir))}
		if role == protocol.RoleLearner {
			steps = append(steps, "(it then prints the retained list again, also with --out)")
		}
		return steps
	case f.hasImage():
		return []string{datadir.Rejoin}
	}
	// Until its first image, a program's store looks like a list server's.
	return []string{fmt.Sprintf("paxos repair rebuild %s --cluster FILE --node HOST:PORT", terminal.ShellWords(f.dir)), "(in a Go program: " + datadir.Rejoin + ")"}
}

// hasImage reports whether the store is known to be that of a program with a state machine.
func (f *Folder) hasImage() bool { return f.State().Images.Newest.Generation != 0 }
