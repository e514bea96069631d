package torture

import (
	"math/rand/v2"
	"path/filepath"
	"testing"

	"paxos/internal/lab/local/process"
	"paxos/internal/lab/testutil/ensure"
)

var ok = ensure.NoError

func seeded(seed uint64) *rand.Rand { return rand.New(rand.NewPCG(seed, 1)) }

func serverMembers(count int) []member { return membersOf(Append, count) }

func roleMembers(acceptors int) []member { return membersOf(Roles, acceptors) }

// newPlayed returns a fleet whose members run a shell script.
func newPlayed(t *testing.T, count int, script string) *fleet {
	all, dir := serverMembers(count), t.TempDir()
	f := newFleet(process.NewSet(), all, nil, func(i int) process.Spec {
		return process.Spec{Name: all[i].name, Binary: "/bin/sh", Args: []string{"-c", script}, Log: filepath.Join(dir, all[i].name)}
	})
	t.Cleanup(f.Close)
	return f
}
