package measure

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"paxos/internal/lab/bench/load"
	"paxos/vfs"
)

// Logs is the work of write-ahead logs alone. In each round, each system has a fresh log for each fill.
type Logs struct {
	Fills  []LogFill
	Rounds int
}

// LogFill is the content of a log: Commits batches of PerSync records of Payload bytes.
type LogFill struct{ Commits, PerSync, Payload int }

// logs adds the samples of all rounds to j.Raw. Each round starts with a different system.
func (j *job) logs(ctx context.Context) error {
	if j.Logs.Rounds == 0 {
		return nil
	}
	for _, s := range logSystems {
		j.Raw.Systems = append(j.Raw.Systems, SystemInfo{Name: s.Name, Ours: s.Ours, Bare: s.Bare, What: s.What})
	}
	for _, fill := range j.Logs.Fills {
		data := make([]byte, fill.Commits*fill.PerSync*fill.Payload)
		rand.Read(data)
		records := slices.Collect(slices.Chunk(data, fill.Payload))
		for round := range j.Logs.Rounds {
			for i := range logSystems {
				s := logSystems[(i+round)%len(logSystems)]
				if err := j.logRound(ctx, s, fill, records, round); err != nil {
					return fmt.Errorf("%s: %w", s.Name, err)
				}
			}
		}
	}
	return nil
}

func (j *job) logRound(ctx context.Context, s Log, fill LogFill, records [][]byte, round int) error {
	j.progress(fmt.Sprintf("round %d of %d: %s, records of %d B", round+1, j.Logs.Rounds, s.Name, fill.Payload))
	dir := filepath.Join(j.Host.Dir, "log")
	times, err := s.Measure(ctx, dir, records, fill.PerSync)
	add := func(step string, elapsed time.Duration) {
		j.Raw.Samples = append(j.Raw.Samples, Sample{
			Condition: j.Condition.Name,
			System:    s.Name,
			Load:      Load{LogStep: step, PerSync: fill.PerSync, Payload: fill.Payload},
			Round:     round,
			Rounds:    j.Logs.Rounds,
			Result:    load.Result{Operations: uint64(len(records)), Elapsed: elapsed},
		})
	}
	add("commit", times.Commit)
	add("cold replay", times.Cold)
	add("warm replay", times.Warm)
	// Without the sync, the next system's first commit would pay for the removal.
	return errors.Join(err, os.RemoveAll(dir), vfs.OS{}.SyncDir(j.Host.Dir))
}
