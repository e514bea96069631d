package recovery

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"

	"paxos/internal/base/crc"
	"paxos/internal/core/large"
	"paxos/internal/sys/input"
	"paxos/server/value"
)

// ImportFormat is the format of a file to import.
type ImportFormat int

const (
	// JSONLines is one JSON value per line. If the first object is {"index": N, "value": VALUE} or
	// {"value": VALUE}, with exactly these names and a whole number N from 0, all objects stand for
	// their VALUE: `paxos list --json` and `paxos export` print such files. Blank lines are skipped,
	// and so are comments, which begin with # or //.
	JSONLines ImportFormat = iota
	// PlainText is one string per line, which may be empty. Empty lines at
	// the end of the file are ignored.
	PlainText
	// AnyFormat is JSONLines if the first line that is not empty is JSON, or begins with a
	// quotation mark, a brace or a bracket. Otherwise it is PlainText. JSON after
	// comments is an error, because it could be either. So is a first object that JSONLines would
	// unwrap, and a spreadsheet's #N/A, unless the journal shows that an earlier run has passed it.
	AnyFormat
	// JSONValues is JSONLines in which every object is a value, whatever its fields are.
	JSONValues
)

// isJSON reports whether the lines of the format are JSON.
func (f ImportFormat) isJSON() bool { return f == JSONLines || f == JSONValues }

// valueLines reads values, one per line.
type valueLines struct {
	in     *bufio.Scanner
	format ImportFormat
	limit  int // of a value, in bytes
	line   uint64
	count  uint64 // of the values so far
	sum    uint32 // of the canonical texts so far, one per line
	text   []byte // the last of these

	firstSum  uint32 // of the first text alone
	earlySums string // see Journal.Sums

	leniency  *leniency // nil: a line that cannot be a value is an error
	continues bool      // the scanner has returned only a part of a line

	// Lines that were read but not returned yet: empty is the number of empty lines, and after is
	// the line that follows them, unless the file ends there.
	empty uint64
	after []byte

	guessed   bool   // the format was AnyFormat
	undecided bool   // the format was guessed, and only comments have been read
	recorded  uint64 // number of values that the journal has from earlier runs

	firstObject uint64 // line of the first object; 0: there has been none
	wrapped     bool   // that object wraps a value, so all must

	lacksNewline bool   // the scanner has returned a line without a newline
	unfinished   uint64 // that line, if it was returned as a value; 0: none

	watcher input.Watched
}

// maxLine returns the maximum length of a line in bytes: a value with every byte
// escaped, and the object around it.
func maxLine(value int) int { return 6*value + 1<<10 }

// newValueLines returns a reader of text that [input.Text] has decoded.
func newValueLines(text io.Reader, format ImportFormat) *valueLines {
	l := &valueLines{in: bufio.NewScanner(text), format: format, guessed: format == AnyFormat, undecided: format == AnyFormat}
	l.setLimit(large.MaxCommand)
	l.in.Split(l.split)
	return l
}

// split is bufio.ScanLines, except that a signal or a read error does not end a line, and that a line
// beyond maxLine comes in parts. The parts depend only on the text, not on how it has arrived.
func (l *valueLines) split(text []byte, atEnd bool) (advance int, line []byte, err error) {
	most := maxLine(l.limit)
	l.continues = len(text) >= most && bytes.IndexByte(text[:most], '\n') < 0
	if l.continues {
		return most - 1, text[:most-1], nil // the byte after these may be the CR of a line end
	}
	advance, line, err = bufio.ScanLines(text, atEnd && l.in.Err() == nil)
	if advance > 0 && text[advance-1] != '\n' {
		l.lacksNewline = true
	}
	return advance, line, err
}

// setLimit sets the maximum length of a value, before the first one is read.
func (l *valueLines) setLimit(bytes int) {
	l.limit = bytes
	l.in.Buffer(make([]byte, 64<<10), maxLine(bytes))
}

// raiseLimit is the remedy for a value that is too long.
const raiseLimit = "--max-value, here and at the servers, allows up to 8 MiB"

// scan returns the next line, or io.EOF after the last line that is not empty.
func (l *valueLines) scan() ([]byte, error) {
	l.line++
	if l.empty > 0 {
		l.empty--
		return nil, nil
	}
	if line := l.after; line != nil {
		l.after = nil
		return line, nil
	}
	empty := uint64(0)
	for ; l.in.Scan(); empty++ {
		line := l.in.Bytes()
		if len(line) == 0 || l.format.isJSON() && !l.continues && len(bytes.TrimSpace(line)) == 0 {
			continue
		}
		if l.line == 1 && l.refusesNUL() && bytes.IndexByte(line, 0) >= 0 {
			return nil, fmt.Errorf("line %d: %w", l.line+empty, errNUL)
		}
		if empty == 0 {
			return line, nil
		}
		l.empty, l.after = empty-1, bytes.Clone(line)
		return nil, nil
	}
	return nil, l.scanError(l.line + empty)
}

var errNUL = errors.New("NUL byte, so the file is probably UTF-16 without a byte-order mark, or UTF-32: " +
	"save the file as UTF-8; if it is UTF-8 already, --lenient keeps the byte")

// refusesNUL reports whether a NUL in the first line that is not empty is an error. ASCII in a wider encoding is valid
// UTF-8, and would be imported garbled. If an earlier run has passed the line, the journal's sums check it instead.
func (l *valueLines) refusesNUL() bool { return l.leniency == nil && l.recorded == 0 }

// scanError returns the reason why the scanner has stopped within a line.
func (l *valueLines) scanError(line uint64) error {
	switch err := l.in.Err(); {
	case err == nil:
		return io.EOF
	case errors.Is(err, errTooShort):
		return err
	default:
		return fmt.Errorf("read line %d: %w", line, err)
	}
}

var errCommentOrText = errors.New("JSON follows what looks like a comment; set --format values to skip comments (--format json for an export), or --format text to import each line as a string")

var errWrapperOrValue = errors.New("the object looks like a line of 'paxos export', but may be your own; " +
	"paxos import CLUSTER FILE --format values keeps the objects, and --format json unwraps an export")

var errCommentOrValue = errors.New("the line may be a comment or a value; set --format values to skip comments (--format json for an export), or --lenient to keep them as text")

// mustNotGuess reports whether a line that can be read in two ways needs an explicit format. One that
// an earlier run has passed does not: the journal's sums show whether that run read it in the same way.
func (l *valueLines) mustNotGuess() bool { return l.guessed && l.count >= l.recorded }

// next returns the next value, or io.EOF.
func (l *valueLines) next() (v value.Value, err error) {
	if l.leniency != nil && len(l.leniency.rest) > 0 {
		v, err = l.nextPiece()
	} else {
		v, err = l.firstOfLine()
	}
	if err != nil {
		return v, err
	}
	l.count++
	l.text = appendLine(l.text[:0], v)
	l.sum = crc.Extend(l.sum, l.text)
	if l.count == 1 {
		l.firstSum = l.sum
	}
	if hasEarlySum(l.count) {
		l.earlySums += fmt.Sprintf("%0*x", sumDigits, l.sum)
	}
	if l.lacksNewline {
		l.unfinished = l.line
	}
	return v, nil
}

// firstOfLine reads a line, and returns its value or its first piece.
func (l *valueLines) firstOfLine() (v value.Value, err error) {
	line, err := l.nextLine()
	if err != nil {
		return v, err
	}
	switch v, err = l.valueOf(line); {
	case err == nil:
		return v, nil
	case errors.Is(err, errWrapperOrValue): // the line is valid, so it is no case for leniency
		return v, fmt.Errorf("line %d: %w", l.line, errWrapperOrValue)
	case l.leniency != nil:
		return l.keepAsText(line)
	}
	return v, fmt.Errorf("line %d: %w; --lenient keeps such lines as text", l.line, err)
}

// nextLine returns the next line that the format does not skip. It determines the format if that is not known.
func (l *valueLines) nextLine() ([]byte, error) {
	line, err := l.scan()
	if err != nil {
		return nil, err
	}
	if l.format == AnyFormat {
		first := line
		if len(first) == 0 {
			first = l.after
		}
		if l.format, err = formatOf(first); err != nil {
			return nil, fmt.Errorf("line %d: %w", l.line+l.empty, err)
		}
	}
	for l.skips(line) {
		if l.mustNotGuess() && errorCell.Match(line) {
			return nil, fmt.Errorf("line %d: %w", l.line, errCommentOrValue)
		}
		if line, err = l.scan(); err != nil {
			return nil, err
		}
	}
	if l.undecided && !isBlankOrComment(line) {
		l.undecided = false
		if format, _ := formatOf(line); format != l.format {
			return nil, fmt.Errorf("line %d: %w", l.line, errCommentOrText)
		}
	}
	return line, nil
}

// errorCell matches what a spreadsheet writes for a cell without a number, such as #N/A, #REF! or #DIV/0!. It looks like a comment.
var errorCell = regexp.MustCompile(`^#(N/A|[A-Z/0]+[!?])\s*$`)

// skips reports whether a line from scan is left out.
func (l *valueLines) skips(line []byte) bool {
	if !l.format.isJSON() || l.isPart(line) {
		return false
	}
	return len(line) == 0 || !l.keepsComments() && isBlankOrComment(line)
}

// isPart reports whether a line from scan is only the beginning of one. scan may have read it ahead of empty lines.
func (l *valueLines) isPart(line []byte) bool { return l.continues && len(line) > 0 }

// valueOf returns the value of a line, or the reason why it cannot be one.
func (l *valueLines) valueOf(line []byte) (v value.Value, err error) {
	if l.isPart(line) {
		return v, fmt.Errorf("the line is longer than %d bytes; %s", maxLine(l.limit), raiseLimit)
	}
	if err := input.CheckUTF8(line); err != nil {
		return v, err
	}
	if l.format.isJSON() {
		v, err = l.parse(line)
	} else {
		v = value.Bytes(line)
	}
	switch n := len(v.String()); {
	case err != nil && l.guessed:
		return v, fmt.Errorf("%w; the file looks like JSON lines; if it is plain text, use --format text", err)
	case n > l.limit:
		return v, fmt.Errorf("value too long: %d bytes, maximum %d; %s", n, l.limit, raiseLimit)
	}
	return v, err
}

// appendLine appends the text by which a value counts in a sum.
func appendLine(text []byte, v value.Value) []byte { return append(append(text, v.String()...), '\n') }

// hasGrown reports whether a beginning of the last value would have extended the sum before to want.
func (l *valueLines) hasGrown(before, want uint32) bool {
	end := []byte("\n")
	if l.format == PlainText || l.leniency != nil && l.text[0] == '"' {
		end = []byte("\"\n")
	}
	sum := before
	for i := range l.text {
		sum = crc.Extend(sum, l.text[i:i+1])
		if crc.Extend(sum, end) == want {
			return true
		}
	}
	return false
}

// HoldsValues reports whether a file is empty or begins with a JSON value, so
// that it cannot be a cluster file.
func HoldsValues(in io.Reader) bool {
	l := newValueLines(input.Text(in), AnyFormat)
	line, err := l.scan()
	if err == nil && len(line) == 0 {
		line = l.after
	}
	line = bytes.TrimSpace(line)
	if len(line) > 0 && line[0] == '{' { // another object may be a cluster file
		return input.ResemblesWrapper(line)
	}
	return err == io.EOF || json.Valid(line)
}

// formatOf determines the format of a file from its first line.
func formatOf(line []byte) (ImportFormat, error) {
	line = bytes.TrimSpace(line)
	switch {
	case len(line) == 0:
		return AnyFormat, errors.New("cannot detect the format: the first line has only white space; set --format values (--format json for an export) or --format text")
	case bytes.IndexByte([]byte(`{["`), line[0]) >= 0, json.Valid(line):
		return JSONLines, nil
	}
	return PlainText, nil
}

// isBlankOrComment reports whether a line of JSON lines has no value. The fences
// around a block that was copied from Markdown count as comments.
func isBlankOrComment(line []byte) bool {
	line = bytes.TrimSpace(line)
	return len(line) == 0 || line[0] == '#' || bytes.HasPrefix(line, []byte("//")) || bytes.HasPrefix(line, []byte("```"))
}

// formatFlag returns the value of --format that reads the rest of the lines in the same way.
func (l *valueLines) formatFlag() string {
	switch {
	case l.format == PlainText:
		return "text"
	case l.wrapped:
		return "json"
	}
	return "values"
}

// parse parses a line of JSON lines.
func (l *valueLines) parse(line []byte) (v value.Value, err error) {
	line = bytes.TrimSpace(line)
	if l.format == JSONValues || line[0] != '{' {
		return value.Parse(string(line))
	}
	if l.firstObject == 0 {
		wrapped := input.IsWrapper(line)
		if wrapped && l.mustNotGuess() {
			return v, errWrapperOrValue
		}
		l.firstObject, l.wrapped = l.line, wrapped
	}
	if l.wrapped {
		if text, ok := input.CutExported(line); ok {
			if v, err := value.Parse(string(text)); err == nil {
				return v, nil
			}
		}
		if line, err = input.Unwrap(line); err != nil {
			return v, fmt.Errorf("%w, as in line %d; to import objects as they are, use --format values", err, l.firstObject)
		}
	}
	return value.Parse(string(line))
}

// reportUnwrapping informs the watcher once the first object has turned out to be a wrapper.
func (l *valueLines) reportUnwrapping() {
	if l.wrapped && l.watcher.Unwrapping != nil {
		l.watcher.Unwrapping(l.firstObject)
		l.watcher.Unwrapping = nil
	}
}

// reportUnfinished informs the watcher if the last value had no newline.
func (l *valueLines) reportUnfinished() {
	if l.unfinished != 0 && l.watcher.Unfinished != nil {
		l.watcher.Unfinished(l.unfinished)
	}
}
