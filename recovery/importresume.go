package recovery

import (
	"context"
	"errors"
	"fmt"
	"io"

	"paxos/server/value"
)

// sameInput is the remedy for an input that does not match the journal.
const sameInput = "use the original file from its first line, including any rotated part, or another --journal for other values"

// resume reads the values that the journal knows, and verifies that they are unchanged. It returns
// those that an earlier run may have sent without learning the outcome: their numbers are used.
func (m *Import) resume(ctx context.Context) (unconfirmed []value.Value, err error) {
	j := m.Journal
	for n := uint64(1); n <= max(j.Done, j.Ahead); n++ {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		before := m.lines.sum
		v, err := m.lines.next()
		if err == io.EOF {
			err = errors.New("the file is too short; " + sameInput)
		}
		if err == nil {
			err = m.compare(n, before)
		}
		switch {
		case err != nil && n <= j.Done:
			return nil, err
		case err != nil:
			return nil, fmt.Errorf("continue with values %d to %d, which may have been sent before: %w", j.Done+1, j.Ahead, err)
		case n > j.Done:
			unconfirmed = append(unconfirmed, v)
		}
	}
	return unconfirmed, nil
}

// compare returns an error if the journal has another sum for the n values that were read. before is the sum without the last.
func (m *Import) compare(n uint64, before uint32) error {
	j := m.Journal
	want, known := j.sumOf(n)
	switch {
	case !known || m.lines.sum == want:
		return nil
	case n != j.Ahead || !m.lines.hasGrown(before, want):
		return fmt.Errorf("the values up to line %d differ from those of the earlier run; %s", m.lines.line, sameInput)
	case j.inDoubt():
		return fmt.Errorf("line %d has grown since; first finish with a copy of the file that ends where it did then", m.lines.line)
	}
	rest := fmt.Sprintf("tail -n +%d -f FILE", m.lines.line)
	if m.Follow { // the pipe may join or filter files, so only its own lines have these numbers
		rest = fmt.Sprintf("YOUR_PIPE | sed -un '%d,$p'", m.lines.line)
	}
	return fmt.Errorf("line %d has grown since it was imported, and the list keeps its beginning; "+
		"append the whole line and the rest with: %s | paxos import CLUSTER - --format %s --journal NEW",
		m.lines.line, rest, m.lines.formatFlag())
}
