package inspect

import (
	"unicode/utf8"

	"paxos/internal/core/notes"
	"paxos/list"
	"paxos/protocol"
)

// Commands returns the commands in a value, whole and without their indexes. They may share its memory.
func Commands(v protocol.Value) (commands []Command) {
	for run := range runsOf(v) {
		for e := range list.WithParts(0, run.Block) {
			commands = append(commands, CommandOf(e))
		}
	}
	return commands
}

// CommandOf returns an entry as a Command without an index.
func CommandOf(e list.Entry) Command {
	c := Command{Part: e.Part}
	payload := e.Payload
	if notes.Is(e) {
		c.Part = false
		c.Note, payload = notes.Describe(e)
	}
	if utf8.Valid(payload) {
		c.Text = string(payload)
	} else {
		c.Bytes = payload
	}
	return c
}
