package recovery

import (
	"context"
	"errors"
	"fmt"
	"io"

	"paxos/server/value"
)

// importTheRest is the remedy for a journal that cannot continue, although the list may have a part of the input.
const importTheRest = "find the first line N that the list lacks, or has only in part (paxos list CLUSTER --last 20), and run " +
	"tail -n +N FILE | paxos import CLUSTER - --journal NEW, with your other flags and an explicit --format (docs/servers/audit-log.md). " +
	"For UTF-16, begin that command with iconv -c -f UTF-16 -t UTF-8 FILE | tail -n +N"

// sameInput is the remedy for an input that does not match the journal. Even the original may not:
// releases up to 0.7 kept half a surrogate pair of UTF-16 as three invalid bytes, where it is U+FFFD today.
const sameInput = "use the original file from its first line, including any rotated part, with the same --format, or another --journal for other values. " +
	"If the original is gone or is refused, too, " + importTheRest

var errTooShort = errors.New("the file is too short; " + sameInput)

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
			err = errTooShort
		}
		if err == nil {
			err = m.compare(n, before)
		}
		readFailed := m.lines.in.Err() != nil && !errors.Is(err, errTooShort)
		switch {
		case err != nil && !readFailed && m.settingsDiffer():
			return nil, fmt.Errorf("the values up to line %d differ from those in %s, which was written with %s; this run has %s; use the earlier flags",
				m.lines.line, j.path, settingFlags(j.Lenient, j.MaxValue), settingFlags(m.Lenient, m.lines.limit))
		case err != nil && n <= j.Done:
			return nil, err
		case err != nil:
			return nil, fmt.Errorf("continue with values %d to %d, which may have been sent before: %w", j.Done+1, j.Ahead, err)
		case n > j.Done:
			unconfirmed = append(unconfirmed, v)
		}
	}
	// These settings give the values that the journal knows, so they may give the next ones.
	j.MaxValue = m.lines.limit
	j.Strict = m.strictValues()
	j.Lenient = m.Lenient
	return unconfirmed, nil
}

// strictValues returns Journal.Strict for this run. The comments
// that a run without Lenient has skipped must be skipped again, or the sums would differ.
func (m *Import) strictValues() uint64 {
	switch j := m.Journal; {
	case !m.Lenient:
		return 0
	case j.Lenient:
		return j.Strict
	default:
		return max(j.Done, j.Ahead)
	}
}

// settingsDiffer reports whether the journal's settings may give other values than those of this run.
func (m *Import) settingsDiffer() bool {
	j := m.Journal
	if j.Lenient {
		return !m.Lenient || j.MaxValue != m.lines.limit
	}
	return j.MaxValue > m.lines.limit
}

// settingFlags returns the flags of `paxos import` for Import.Lenient and Import.MaxValue.
func settingFlags(isLenient bool, limit int) string {
	if isLenient {
		return fmt.Sprintf("--lenient --max-value %d", limit)
	}
	return fmt.Sprintf("--max-value %d", limit)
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
	if m.Follow && m.growing == nil { // the pipe may join or filter files, so only its own lines have these numbers
		rest = fmt.Sprintf("YOUR_PIPE | sed -un '%d,$p'", m.lines.line)
	}
	return fmt.Errorf("line %d has grown since it was imported, and the list keeps its beginning; "+
		"append the whole line and the rest with: %s | paxos import CLUSTER - --format %s %s --journal NEW",
		m.lines.line, rest, m.lines.formatFlag(), settingFlags(m.Lenient, m.lines.limit))
}
