package store

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/inspect"
	"paxos/internal/sys/terminal"
	"paxos/protocol"
	"paxos/wal"
)

// walFlags are the flags of inspect wal.
type walFlags struct {
	from, to string
	raw      bool
	follow   bool
}

func newInspectWal(common inspectFlags) *cobra.Command {
	var f walFlags
	cmd := common.command(&cobra.Command{
		Use:   "wal DIR",
		Short: "Print the records of the log",
		Long: `Print the records of the log in order, one per line.

A position is SEGMENT:OFFSET. The offset is in bytes from the start of the segment's
file, DIR/log/SEGMENT.wal, where the number has 16 hex digits. STATE is ok (valid
checksum, complete batch), torn (an incomplete batch at the end, as a crash leaves
it), damaged, or blank (never written).

The text shortens the values. JSON has them whole, in the field "commands".

A note on stderr names a part of the log that the node has dropped before it was read.
With --follow, a note announces a rebuilt store, whose log is then printed from its beginning.`,
		Example: `  paxos inspect wal paxos-data/server-1
  paxos inspect wal paxos-data/server-1 --from 3:1024 --to 4:0 --raw
  paxos inspect wal paxos-data/server-1 --follow
  paxos inspect wal paxos-data/server-1 --json | grep 'order 17'`,
	}, f.show)
	flags := cmd.Flags()
	flags.StringVar(&f.from, "from", "", "first `POSITION` to print: SEGMENT:OFFSET, or SEGMENT")
	flags.StringVar(&f.to, "to", "", "stop before `POSITION`")
	flags.BoolVarP(&f.follow, "follow", "f", false, "continue with new records, as each batch is completed")
	flags.BoolVar(&f.raw, "raw", false, "also print the bytes in hexadecimal")
	return cmd
}

// logLine is a line of inspect wal in JSON.
type logLine struct {
	Segment  uint64            `json:"segment"`
	Offset   int64             `json:"offset"`
	State    string            `json:"state"`
	Type     string            `json:"type"`
	Bytes    int64             `json:"bytes"`
	Ballot   *inspect.Ballot   `json:"ballot,omitempty"`
	Instance protocol.Instance `json:"instance,omitempty"`
	Round    uint64            `json:"round,omitempty"`
	Pin      *inspect.Pin      `json:"pin,omitempty"`
	Batch    uint64            `json:"batch,omitempty"`
	Detail   string            `json:"detail,omitempty"`
	Commands []inspect.Command `json:"commands,omitempty"`
	Raw      string            `json:"raw,omitempty"`

	text  string         // replaces Detail for people
	value protocol.Value // of a vote or a decision
}

func (f *walFlags) show(l *inspection) error {
	from, err := parsePosition(f.from)
	if err != nil {
		return cli.Fail(cli.ExitUsage, err)
	}
	to, err := parsePosition(f.to)
	if err != nil {
		return cli.Fail(cli.ExitUsage, err)
	}
	l.encoder.SetEscapeHTML(false) // so that grep finds a value with <, > or &
	l.heading(walColumns, "POSITION", "STATE", "TYPE", "BYTES", "INSTANCE", "BALLOT", "DETAIL")
	show := func(e *inspect.LogEntry) error {
		if f.to != "" && !e.At.Less(to) {
			return errDone
		}
		if e.Kind == wal.KindDamaged {
			l.report(inspect.Finding{File: e.File, Offset: e.At.Offset, Detail: e.Detail})
		}
		return f.line(l, e)
	}
	if !f.follow {
		return unlessDone(l.folder.Log(from, show))
	}
	return unlessDone(l.folder.Follow(l.cmd.Context(), from, func(e *inspect.LogEntry) error {
		if err := show(e); err != nil || e.Kind == wal.KindRecord {
			return err
		}
		return l.out.Flush() // show each batch as soon as it is complete
	}))
}

const walColumns = "%-16s %-8s %-9s %8v %12v  %-24s %s\n"

// parsePosition parses SEGMENT:OFFSET or SEGMENT.
func parsePosition(text string) (p wal.Position, err error) {
	if text == "" {
		return p, nil
	}
	segment, offset, both := strings.Cut(text, ":")
	p.Segment, err = strconv.ParseUint(segment, 10, 64)
	if err == nil && both {
		p.Offset, err = strconv.ParseInt(offset, 10, 64)
	}
	if err != nil || p.Offset < 0 {
		return p, fmt.Errorf("%q is not a log position: want SEGMENT:OFFSET, such as 3:1024", text)
	}
	return p, nil
}

func (f *walFlags) line(l *inspection, e *inspect.LogEntry) error {
	line := describeLog(e)
	if f.raw && e.Kind != wal.KindUnused {
		line.Raw = hex.EncodeToString(e.Raw())
	}
	if l.json {
		line.Commands = inspect.Commands(line.value)
	}
	instance, ballot := "", ""
	if line.Instance != 0 {
		instance = line.Instance.String()
	}
	if line.Ballot != nil {
		ballot = line.Ballot.String()
	}
	err := l.item(line, walColumns, e.At, line.State, line.Type, line.Bytes, instance, ballot, cmp.Or(line.text, line.Detail))
	for digits := range slices.Chunk([]byte(line.Raw), 64) {
		l.text("    %s\n", digits)
	}
	return err
}

// describeLog returns the line that describes a log entry.
func describeLog(e *inspect.LogEntry) logLine {
	line := logLine{Segment: e.At.Segment, Offset: e.At.Offset, State: "ok", Type: e.Kind.String(), Bytes: e.Bytes, Detail: e.Detail}
	switch e.Kind {
	case wal.KindCommit, wal.KindClose:
		line.Batch = e.Batch
		line.Detail = fmt.Sprintf("batch %d of %s", e.Batch, terminal.Count(uint64(e.Records), "record", "records"))
	case wal.KindDamaged:
		line.State, line.Type = "damaged", "-"
	case wal.KindUnused:
		line.State, line.Type = "blank", "-"
	default:
		if line.Type = inspect.TypeName(e.Type); e.Kind == wal.KindTorn {
			line.State = "torn"
		}
		line.record(e)
	}
	return line
}

func (line *logLine) record(e *inspect.LogEntry) {
	switch rec := e.Record.(type) {
	case *protocol.Promised:
		line.Ballot = &inspect.Ballot{Ballot: rec.Ballot}
	case *protocol.Voted:
		line.Ballot, line.Instance = &inspect.Ballot{Ballot: rec.Vote.Ballot}, rec.Vote.Instance
		line.setValue(rec.Vote.Value)
	case *protocol.Learned:
		line.Instance = rec.Decision.Instance
		line.setValue(rec.Decision.Value)
	case *protocol.LearnedVotes:
		line.Ballot = &inspect.Ballot{Ballot: rec.Mark.Ballot}
		line.Instance = rec.Mark.Last
		line.Detail = fmt.Sprintf("the own votes for instances %s to %s", rec.Mark.First, rec.Mark.Last)
	case *protocol.Round:
		line.Round, line.Detail = rec.Round, fmt.Sprintf("round %d", rec.Round)
	case *protocol.StoreBound:
		line.Pin, line.Detail = &inspect.Pin{StoreBinding: rec.Pin}, fmt.Sprintf("acceptor %s: store %s", rec.Pin.Acceptor, rec.Pin.Store)
	default:
		if e.Detail == "" {
			line.Detail = e.Identity.String()
			line.text = identityText(e.Identity)
		} else {
			line.State = "damaged"
		}
	}
}

func (line *logLine) setValue(v protocol.Value) {
	line.value = v
	line.Detail = inspect.DescribeValue(v).String()
	line.text = inspect.Preview(v)
}
