package recovery

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"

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
	// comments is an error, because it could be either.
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
	sum    uint32 // of the canonical texts so far, one per line
	text   []byte // the last of these

	firstSum uint32 // of the first text alone

	// Lines that were read but not returned yet: empty is the number of empty lines, and after is
	// the line that follows them, unless the file ends there.
	empty uint64
	after []byte

	guessed   bool // the format was AnyFormat
	undecided bool // the format was guessed, and only comments have been read

	firstObject uint64 // line of the first object; 0: there has been none
	wrapped     bool   // that object wraps a value, so all must

	lacksNewline bool   // the scanner has returned a line without a newline
	unfinished   uint64 // that line, if it was returned as a value; 0: none

	watcher input.Watched
}

// maxLine returns the maximum length of a line in bytes: a value with every byte
// escaped, and the object around it.
func maxLine(value int) int { return 6*value + 1<<10 }

func newValueLines(in io.Reader, format ImportFormat) *valueLines {
	l := &valueLines{in: bufio.NewScanner(input.Text(in)), format: format, guessed: format == AnyFormat, undecided: format == AnyFormat}
	l.setLimit(large.MaxCommand)
	l.in.Split(l.split)
	return l
}

// split is bufio.ScanLines, except that a signal or a read error does not end a line.
func (l *valueLines) split(text []byte, atEnd bool) (advance int, line []byte, err error) {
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
		if len(line) == 0 || l.format.isJSON() && len(bytes.TrimSpace(line)) == 0 {
			continue
		}
		if empty == 0 {
			return line, nil
		}
		l.empty, l.after = empty-1, bytes.Clone(line)
		return nil, nil
	}
	err, wrong := l.in.Err(), (*input.EncodingError)(nil)
	switch {
	case errors.As(err, &wrong):
		return nil, err
	case errors.Is(err, bufio.ErrTooLong):
		return nil, fmt.Errorf("line %d is longer than %d bytes; %s", l.line+empty, maxLine(l.limit), raiseLimit)
	case err != nil:
		return nil, fmt.Errorf("read line %d: %w", l.line+empty, err)
	}
	return nil, io.EOF
}

var errCommentOrText = errors.New("JSON follows what looks like a comment; set --format json to skip comments, or --format text to import each line as a string")

// next returns the next value, or io.EOF.
func (l *valueLines) next() (v value.Value, err error) {
	line, err := l.scan()
	if err != nil {
		return v, err
	}
	if l.format == AnyFormat {
		first := line
		if len(first) == 0 {
			first = l.after
		}
		if l.format, err = formatOf(first); err != nil {
			return v, fmt.Errorf("line %d: %w", l.line+l.empty, err)
		}
	}
	for l.format.isJSON() && isBlankOrComment(line) {
		if line, err = l.scan(); err != nil {
			return v, err
		}
	}
	if l.undecided && !isBlankOrComment(line) {
		l.undecided = false
		if format, _ := formatOf(line); format != l.format {
			return v, fmt.Errorf("line %d: %w", l.line, errCommentOrText)
		}
	}
	if err = input.CheckUTF8(line); err == nil {
		if l.format.isJSON() {
			if v, err = l.parse(line); err != nil && l.guessed {
				err = fmt.Errorf("%w; the file looks like JSON lines; if it is plain text, use --format text", err)
			}
		} else {
			v = value.String(string(line))
		}
	}
	if err != nil {
		return v, fmt.Errorf("line %d: %w", l.line, err)
	}
	if n := len(v.String()); n > l.limit {
		return v, fmt.Errorf("line %d: value too long: %d bytes, maximum %d; %s", l.line, n, l.limit, raiseLimit)
	}
	isFirst := l.text == nil
	l.text = appendLine(l.text[:0], v)
	l.sum = crc.Extend(l.sum, l.text)
	if isFirst {
		l.firstSum = l.sum
	}
	if l.lacksNewline {
		l.unfinished = l.line
	}
	return v, nil
}

// appendLine appends the text by which a value counts in a sum.
func appendLine(text []byte, v value.Value) []byte { return append(append(text, v.String()...), '\n') }

// hasGrown reports whether a beginning of the last value would have extended the sum before to want.
func (l *valueLines) hasGrown(before, want uint32) bool {
	end := []byte("\n")
	if l.format == PlainText {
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
	l := newValueLines(in, AnyFormat)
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
		return AnyFormat, errors.New("cannot detect the format: the first line has only white space; set --format json or --format text")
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
		l.firstObject, l.wrapped = l.line, input.IsWrapper(line)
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
