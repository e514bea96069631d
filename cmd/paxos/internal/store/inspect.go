package store

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/inspect"
	"paxos/internal/folder/diskread"
	"paxos/internal/sys/terminal"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// NewInspect returns the command "inspect". It calls lowerPriority, which is inspect.GiveWay, before it reads.
func NewInspect(lowerPriority func()) *cobra.Command {
	f := inspectFlags{lowerPriority: lowerPriority}
	cmd := &cobra.Command{
		Use:   "inspect DIR...",
		Short: "Inspect a node's data folder, read-only",
		Long: `Inspect a node's data folder, read-only.

DIR is the data folder of a node that is stopped, running or damaged. The commands take
no lock and write nothing. They print everything that can be read, and on stderr the file
and offset of all damage. In JSON the damage is in the field "damaged" of the object, or in
a last line {"damaged":[...]}.

A store that changes meanwhile is not damaged. A list is printed up to the end that it had
at first. A summary starts again, and exits with 1 if the store keeps changing.

Without a command, it runs "store" for the folder of one node. For several, for a folder that
contains them, or with --voters, it prints an overview: which processes run or were killed,
whether the stores agree, which are behind, the end of the list, the values in flight, and
damage. With --json, it prints the object of "store" for one store, or else that of "diff",
with the further field "overview".`,
		Example: `  paxos inspect paxos-data/
  paxos inspect find 'order 17' paxos-data
  paxos inspect history paxos-data
  paxos inspect verify paxos-data
  paxos inspect wal paxos-data/server-1 --json | head
  paxos inspect instance 6 paxos-data
  paxos inspect diff paxos-data/server-1 paxos-data/server-2 paxos-data/server-3`,
		Annotations: exitsOfInspect(),
		Args:        beginsWithPath,
		RunE:        cli.Action(f.summarize),
	}
	f.registerForCluster(cmd)
	cmd.AddCommand(newInspectFind(f), newInspectHistory(f), newInspectStore(f), newInspectVerify(f), newInspectWal(f), newInspectPromises(f), newInspectVotes(f), newInspectDecided(f), newInspectInstance(f),
		newInspectList(f), newInspectSessions(f), newInspectCheckpoint(f), newInspectDiff(f), newInspectStats(f))
	return cmd
}

// beginsWithPath rejects a first argument that is a mistyped command rather than a folder.
func beginsWithPath(_ *cobra.Command, args []string) error {
	if len(args) == 0 || strings.Contains(args[0], "/") {
		return nil
	}
	_, err := os.Stat(args[0])
	return err
}

// summarize runs inspect without a command.
func (f *inspectFlags) summarize(cmd *cobra.Command, args []string) error {
	stores := storesIn(args)
	switch {
	case len(stores) == 0:
		return cmd.Help()
	case f.json:
		return f.withFolders(cmd, stores, (*inspection).overviewJSON)
	case len(stores) == 1 && stores[0] == args[0] && f.voters == nil:
		return f.withFolder(cmd, stores[0], showStore)
	}
	return f.withFolders(cmd, stores, func(l *inspection, folders []*inspect.Folder) error {
		return l.overview(folders, terminal.ShellWords(args...))
	})
}

// inspectFlags are the flags of all inspect commands. Each command has its own copy.
type inspectFlags struct {
	json   bool
	voters []int

	lowerPriority func() // see NewInspect
}

func (f *inspectFlags) register(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.json, "json", false, "print the result in JSON: a single object, or one object per line")
}

// registerForCluster is register for a command that counts the votes of several stores.
func (f *inspectFlags) registerForCluster(cmd *cobra.Command) {
	f.register(cmd)
	cmd.Flags().IntSliceVar(&f.voters, "voters", nil, "`IDS` of all voters, separated by commas, for stores that do not name them, such as those of examples/minimal")
}

// exitsOfInspect documents the exit codes of a command that inspects folders.
func exitsOfInspect() cli.ExitDocs {
	return cli.ExitsTo(cli.ExitCorrupt).With(cli.ExitCorrupt, "damage found; everything readable was printed")
}

// command completes a command that inspects the folder in its argument.
func (f *inspectFlags) command(cmd *cobra.Command, show func(*inspection) error) *cobra.Command {
	f.register(cmd)
	if cmd.Annotations == nil {
		cmd.Annotations = exitsOfInspect()
	}
	cmd.Args = cobra.ExactArgs(1)
	cmd.RunE = cli.Action(func(cmd *cobra.Command, args []string) error { return f.withFolder(cmd, args[0], show) })
	return cmd
}

// withFolder opens a folder, calls show, and reports at the end whether anything was damaged.
func (f *inspectFlags) withFolder(cmd *cobra.Command, dir string, show func(*inspection) error) (err error) {
	l := f.begin(cmd)
	if l.folder, err = l.open(dir); err != nil {
		return err
	}
	defer l.folder.Close()
	err = show(l)
	return l.end(cmp.Or(l.folder.Err(), err))
}

// open opens a folder whose findings and progress l shows.
func (l *inspection) open(dir string) (*inspect.Folder, error) {
	progress := func(bytes int64) { l.status.Update("reading %s: %s", dir, cli.BytesText(bytes)) }
	folder, err := inspect.Open(dir, inspect.Options{Report: l.report, Context: l.cmd.Context(), Progress: progress, Voters: l.voters})
	if err != nil {
		return nil, cli.Fail(cli.StoreExitCode(err), cli.ReadableCancel(err))
	}
	return folder, nil
}

// inspection is the state of a running inspect command.
type inspection struct {
	cmd     *cobra.Command
	folder  *inspect.Folder
	out     *bufio.Writer
	json    bool
	voters  []protocol.NodeID
	damaged int
	places  []inspect.Finding // what is damaged, at most maxListed
	single  bool              // the output is one object, with its own list of damage
	quiet   bool              // the command prints the damage itself
	encoder *json.Encoder
	textErr error            // the first error of text
	status  *terminal.Status // nil once the output has begun, which may go to a pager on the same terminal
}

func (f *inspectFlags) begin(cmd *cobra.Command) *inspection {
	f.lowerPriority()
	l := &inspection{cmd: cmd, json: f.json, status: terminal.NewStatus(cmd.ErrOrStderr())}
	l.out = bufio.NewWriterSize(afterProgress{l, terminal.Escaping(cmd.OutOrStdout())}, 64<<10)
	l.encoder = json.NewEncoder(l.out)
	return l
}

// afterProgress is an output whose first byte ends the display of progress.
type afterProgress struct {
	l   *inspection
	out io.Writer
}

func (w afterProgress) Write(b []byte) (int, error) {
	w.l.status.Clear()
	w.l.status = nil
	return w.out.Write(b)
}

// maxNamed is the maximum number of damaged places that commands other than verify print.
const maxNamed = 20

// maxListed is the maximum number of damaged places in JSON output.
const maxListed = 100

// report prints a damaged place or a note to stderr.
func (l *inspection) report(x inspect.Finding) {
	if x.Note {
		l.aside("note: %v\n", x)
		return
	}
	if len(l.places) < maxListed {
		l.places = append(l.places, x)
	}
	if l.damaged++; l.damaged <= maxNamed {
		l.aside("damaged: %v\n", x)
	}
}

// aside prints to stderr, unless the command prints its findings itself.
func (l *inspection) aside(format string, args ...any) {
	if l.quiet {
		return
	}
	l.status.Clear()
	_ = l.out.Flush() // keeps stdout and stderr in order
	fmt.Fprintf(l.cmd.ErrOrStderr(), format, args...)
}

// trimmedFailure adds its exit code and remedy to the error for a gap in the list of a folder.
func trimmedFailure(err error) error {
	if !errors.Is(err, list.ErrTrimmed) {
		return err
	}
	return cli.Fail(cli.ExitTrimmed, fmt.Errorf("%w; read the list from the running cluster, or stop the node first", err))
}

// end flushes the output. It returns an error with cli.ExitCorrupt if anything was damaged.
func (l *inspection) end(err error) error {
	l.status.Clear()
	if diskread.IsOutage(err) {
		err = cli.Fail(cli.ExitStorage, err)
	}
	if err == nil && l.json && l.damaged > 0 && !l.single {
		err = l.line(map[string]any{"damaged": l.places})
	}
	if err = cli.IgnoreClosedOutput(cmp.Or(err, l.textErr, l.out.Flush())); err != nil {
		return cli.ReadableCancel(err)
	}
	if l.damaged > 0 && l.quiet {
		return cli.Fail(cli.ExitCorrupt, storage.ErrCorrupt)
	}
	if l.damaged > 0 {
		return cli.Fail(cli.ExitCorrupt, fmt.Errorf("%w in %s, see above; 'paxos inspect verify' checks the complete store", storage.ErrCorrupt, terminal.Count(l.damaged, "place", "places")))
	}
	return nil
}

// aborted returns an error if the command is interrupted, or the folder's state could not be read.
func (l *inspection) aborted() error {
	if err := l.cmd.Context().Err(); err != nil || l.folder == nil {
		return err
	}
	return l.folder.Err()
}

// line writes an object as one line of JSON.
func (l *inspection) line(o any) error {
	if err := l.aborted(); err != nil {
		return err
	}
	return l.encoder.Encode(o)
}

// print writes formatted text. Once the command is aborted it writes nothing,
// because the data read may be incomplete.
func (l *inspection) print(format string, args ...any) error {
	if err := l.aborted(); err != nil {
		return err
	}
	_, err := fmt.Fprintf(l.out, format, args...)
	return err
}

// text prints formatted text, unless the output is JSON. Errors appear at the next item, or in end.
func (l *inspection) text(format string, args ...any) {
	if !l.json {
		l.textErr = cmp.Or(l.textErr, l.print(format, args...))
	}
}

// item prints an item of a list: o as one line of JSON, or else formatted text.
func (l *inspection) item(o any, format string, args ...any) error {
	if l.json {
		return l.line(o)
	}
	return l.print(format, args...)
}

// title prints whose store the folder holds and how it was read.
func (l *inspection) title() { l.titleWith(identityText) }

// identityText omits the format of the identity, which is 1 whatever the format of the store.
func identityText(id storage.Identity) string {
	return fmt.Sprintf("%s %s of cluster %s (store %s)", id.Role, id.ID, id.Cluster, id.Store)
}

func (l *inspection) titleWith(describe func(storage.Identity) string) {
	whose := "identity unreadable"
	if id, ok := l.folder.Identity(); ok {
		whose = describe(id)
		if where := l.folder.Found(); where != "" {
			whose += " according to its " + where
		}
	}
	l.text("%s: %s, %s\n", l.folder.Dir(), whose, l.folder.How())
}

// heading prints the title and the column names of a table.
func (l *inspection) heading(columns string, names ...any) {
	l.title()
	l.text(columns, names...)
}

// unknown prints why the node may know more than its store shows: on stderr if the output is JSON.
func (l *inspection) unknown() {
	l.notes(l.folder.Unknown())
}

// notes prints notes below the output, or on stderr if that is JSON.
func (l *inspection) notes(notes []string) {
	for _, reason := range notes {
		if l.json {
			fmt.Fprintf(l.cmd.ErrOrStderr(), "note: %s\n", reason)
		}
		l.text("note: %s\n", reason)
	}
}

// errDone stops a walk when enough was printed.
var errDone = errors.New("enough was shown")

func unlessDone(err error) error {
	if errors.Is(err, errDone) {
		return nil
	}
	return err
}

// object prints one object, in JSON or as rows.
func (l *inspection) object(o any, rows ...row) error {
	if err := l.aborted(); err != nil {
		return err
	}
	if l.json {
		l.single = true
		l.encoder.SetIndent("", "  ")
		return l.encoder.Encode(o)
	}
	l.rows(rows)
	return nil
}

// row is a line of text output. An empty name continues the row above.
type row struct{ name, value string }

// rows prints rows as text, with their values aligned.
func (l *inspection) rows(rows []row) {
	width := 0
	for _, r := range rows {
		width = max(width, len(r.name))
	}
	for _, r := range rows {
		l.text("  %-*s  %s\n", width, r.name, r.value)
	}
}

// atLeast returns the prefix of a value that may be too low because
// part of the store is unreadable.
func atLeast(whole bool) string {
	if whole {
		return ""
	}
	return "at least "
}

// nameOnce returns the name for the first of several rows only.
func nameOnce(i int, name string) string {
	if i > 0 {
		return ""
	}
	return name
}

func ballotName(b protocol.Ballot) string {
	if b.IsZero() {
		return "nothing"
	}
	return b.String()
}

func closedHow(s inspect.Store) string {
	switch {
	case s.Log.InUse:
		return "in use"
	case s.Log.Clean:
		return "closed cleanly"
	case !s.Whole:
		return "not closed cleanly, as far as readable"
	case s.Log.Torn:
		return "not closed cleanly: the last batch is incomplete, as a crash leaves it; the next start cuts it"
	}
	return "not closed cleanly"
}

// plainText returns a payload as text, in quotes if it is empty or not safe to print on a terminal.
func plainText(payload []byte) string {
	text := string(payload)
	if quoted := strconv.Quote(text); quoted != `"`+text+`"` || text == "" {
		return quoted
	}
	return text
}
