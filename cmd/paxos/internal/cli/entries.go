package cli

import (
	"errors"
	"fmt"
	"iter"

	"github.com/spf13/cobra"

	"paxos/server/listclient"
)

// BeginsAt is the note for an output that does not begin at index 0.
const BeginsAt = "the list is trimmed; it begins at index %d"

// ListEntries are the entries of a list or a watch.
type ListEntries = iter.Seq2[listclient.Entry, error]

// RetainedEntries returns the entries of read from the index in the flag --from. Without that flag, it begins at the
// first retained entry, and reports on stderr if that is not the first of the list. A gap is an error with ExitTrimmed.
func RetainedEntries(cmd *cobra.Command, from uint64, read func(from uint64) ListEntries) ListEntries {
	return func(yield func(listclient.Entry, error) bool) {
		if !cmd.Flags().Changed("from") {
			from = listclient.FromFirst
		} else if from == listclient.FromFirst {
			from-- // as far beyond the end, and without a special meaning
		}
		begun := false
		for e, err := range read(from) {
			if err == nil && !begun && from == listclient.FromFirst && e.Index > 0 {
				StderrOf(cmd)(BeginsAt, e.Index)
			}
			if !yield(e, explainGap(err, begun)) || err != nil {
				return
			}
			begun = true
		}
		if begun || from != listclient.FromFirst {
			return
		}
		// The list is empty. Only a read from 0 shows whether it ever had values.
		for _, err := range read(0) {
			if gap, ok := errors.AsType[*listclient.Error](err); ok && errors.Is(err, listclient.ErrTrimmed) {
				StderrOf(cmd)(BeginsAt, gap.First)
			}
			break
		}
	}
}

// LastEntries returns the entries of read from the last count of a list with this length, as far as they are retained.
func LastEntries(cmd *cobra.Command, count, length uint64, read func(from uint64) ListEntries) ListEntries {
	return func(yield func(listclient.Entry, error) bool) {
		from := length - min(length, count)
		begun := false
		for e, err := range read(from) {
			gap, ok := errors.AsType[*listclient.Error](err)
			if ok && gap.Is(listclient.ErrTrimmed) && !begun && gap.First <= length { // no new value is missing
				RetainedEntries(cmd, listclient.FromFirst, read)(yield)
				return
			}
			if !yield(e, explainGap(err, true)) {
				return
			}
			begun = true
		}
	}
}

// explainGap adds the remedy and the exit code to the error for a trimmed entry.
func explainGap(err error, begun bool) error {
	switch {
	case !errors.Is(err, listclient.ErrTrimmed):
		return err
	case begun:
		return Fail(ExitTrimmed, fmt.Errorf("the output is incomplete, because a trim overtook it: %w; read faster, or retain more (paxos retention)", err))
	}
	return Fail(ExitTrimmed, fmt.Errorf("%w; omit --from to begin there", err))
}
