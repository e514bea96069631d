package servers

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"paxos/cmd/paxos/internal/cli"
)

var (
	errAdminTokenShared = errors.New("--admin-token-file and --token-file have the same token, so every client could trim the list; generate another one")
	errReadTokenShared  = errors.New("--read-token-file has a token of --token-file or --admin-token-file, so its readers could write; generate another one")
)

// hasToken reports whether the server has a token that keeps other hosts from trimming and joining.
func (s security) hasToken() bool { return s.token != "" || s.adminToken != "" }

// peerTokens returns the tokens that the server sends to its peers, and those of which they must send one.
//
// It sends all kinds whatever it requires itself, because the peer's flags may differ during a change. It
// requires the strongest kind, because a peer can do all that an administrator can.
func (s security) peerTokens() (send, accept []string) {
	for _, lines := range []string{s.adminToken, s.token} {
		if first, _, _ := strings.Cut(lines, "\n"); first != "" {
			send = append(send, first)
		}
	}
	if s.authorities != nil || s.insecure {
		return send, nil
	}
	return send, strings.Fields(cmp.Or(s.adminToken, s.token))
}

// tokenChange has the tokens of one file, one per line, before and after it is read.
type tokenChange struct{ old, next string }

// loadTokens replaces the tokens of s with those in the files. A file that is invalid, or has
// gained a token of another file, keeps the tokens that it has in s, and adds an error to the result.
func (f *securityFlags) loadTokens(s *security) (refused []error) {
	load := func(flag, path, old string) *tokenChange {
		next, err := cli.ReadTokens(f.input, flag, path)
		if err != nil {
			refused = append(refused, err)
			next = old
		}
		return &tokenChange{old: old, next: next}
	}
	write := load("--token-file", f.tokenFile, s.token)
	admin := load("--admin-token-file", f.adminTokenFile, s.adminToken)
	read := load("--read-token-file", f.readTokenFile, s.readToken)
	// Old tokens that return may be in a third file by now, so each undo starts the check again. A file is undone at most once.
	for {
		switch {
		case admin.undoIfShared(write), write.undoIfShared(admin):
			refused = append(refused, errAdminTokenShared)
		case admin.undoIfShared(read), write.undoIfShared(read), read.undoIfShared(admin), read.undoIfShared(write):
			refused = append(refused, errReadTokenShared)
		default:
			s.token = write.next
			s.adminToken = admin.next
			s.readToken = read.next
			return refused
		}
	}
}

// undoIfShared undoes a change that adds a token of another file, and reports whether it did.
func (c *tokenChange) undoIfShared(other *tokenChange) bool {
	old := strings.Fields(c.old)
	others := strings.Fields(other.next)
	for token := range strings.FieldsSeq(c.next) {
		if slices.Contains(others, token) && !slices.Contains(old, token) {
			c.next = c.old
			return true
		}
	}
	return false
}
