package sim

import (
	"bytes"

	"paxos/engine"
)

// lastCommands is the number of commands that are applied to each machine and to the model
// at the end of a run, to detect states that differ without having affected a result.
const lastCommands = 500

// compareMachines applies lastCommands further commands to all machines and to the model.
func (w *world) compareMachines() {
	if w.options.Machine == nil {
		return
	}
	var subjects []*subject
	for _, h := range w.hosts {
		if h.up() && h.follower != nil && w.checker.participates(h) {
			subjects = append(subjects, h.follower.machine.own)
		}
	}
	if len(w.checker.machine.history()) > 0 { // a simulated node writes no snapshot before the first command
		subjects = append(subjects, w.restoredWhileBehind())
	}
	for n := range lastCommands {
		command, index := w.command(^uint32(0), uint32(n)), w.checker.reference.length()+uint64(n)
		want := w.options.Machine.format(applyTo(w.checker.machine.model, index, bytes.Clone(command)))
		for _, s := range subjects {
			if got := s.result(index, command); got != want {
				w.fail(checkMachine, "%v: after the last of %d commands, a further one, %q, returned %s; want %s",
					s, w.checker.reference.length(), command, got, want)
			}
		}
	}
}

// restoredWhileBehind returns a machine that has applied half of the commands, and then restored a snapshot
// of all. The faults of a run lead to that only rarely: most snapshots are restored into an empty machine.
func (w *world) restoredWhileBehind() *subject {
	all := w.checker.machine.history()
	count := uint64(len(all))
	ahead, behind := w.spareMachine(all), w.spareMachine(all[:count/2])
	ahead.noteState(count)
	state := ahead.Snapshot
	if _, ok := ahead.Machine.(engine.Snapshotter); ok {
		view := ahead.prepare(count)
		defer view.Release()
		state = view.Persist
	}
	var image bytes.Buffer // it does not fail, and errors of the machine end the run
	_ = ahead.write(&image, count, 0, state)
	_, _, _ = behind.restore(&image)
	return behind
}

// spareMachine returns a new machine that has applied the commands.
func (w *world) spareMachine(commands []Applied) *subject {
	s := &subject{Machine: w.options.Machine.New(), h: w.hosts[0], spare: true}
	for i, c := range commands {
		s.apply(uint64(i), c.Command)
	}
	return s
}
