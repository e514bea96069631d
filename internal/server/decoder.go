package server

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"mime"
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"

	"paxos/internal/server/jsonscan"
	"paxos/internal/sys/input"
	"paxos/server/value"
)

// bodyFormat is a media type that POST /v1/values takes.
type bodyFormat string

const (
	formatNDJSON bodyFormat = "application/x-ndjson"
	formatText   bodyFormat = "text/plain"
	formatJSON   bodyFormat = "application/json"
)

var bodyFormats = []bodyFormat{formatNDJSON, formatText, formatJSON}

// mediaJSONLines is another name of formatNDJSON.
const mediaJSONLines = "application/jsonl"

// formatOf returns the format that the headers of a request state, and whether they state ISO-8859-1.
// Java's HTTP libraries give that label to any text.
func formatOf(h http.Header) (format bodyFormat, latin1 bool, err error) {
	stated := h.Get("Content-Type")
	media, parameters, err := mime.ParseMediaType(stated)
	format = bodyFormat(media)
	if media == mediaJSONLines {
		format = formatNDJSON
	}
	if err != nil || !slices.Contains(bodyFormats, format) {
		return "", false, unsupported("unsupported Content-Type %.80q: use %s (a JSON value on each line), %s (each line is a string) or %s (one value, or an array of values)",
			stated, formatNDJSON, formatText, formatJSON)
	}
	switch charset := parameters["charset"]; strings.ToLower(charset) {
	case "", "utf-8", "utf8", "us-ascii":
		return format, false, nil
	case "iso-8859-1":
		return format, true, nil
	default:
		return "", false, unsupported("unsupported charset %.80q: send UTF-8", charset)
	}
}

// isGzip reports whether the headers of a request state that its body is compressed.
func isGzip(h http.Header) (bool, error) {
	stated := strings.Join(h.Values("Content-Encoding"), ", ")
	switch strings.ToLower(stated) {
	case "", "identity":
		return false, nil
	case "gzip", "x-gzip":
		return true, nil
	}
	return false, unsupported("unsupported Content-Encoding %.80q: use gzip, or none", stated)
}

// leniency is what a decoder keeps as text if it cannot be a value.
type leniency int

const (
	keepLines leniency = iota // the default: a line among others, unless it is broken JSON
	keepNone                  // lenient=false
	keepAll                   // lenient=true: every line, and every element of well-formed JSON
)

// decoder finds the values in the body of POST /v1/values.
type decoder struct {
	text   []byte
	format bodyFormat
	limits *Limits
	latin1 bool // the body is labelled ISO-8859-1, which agrees with UTF-8 only in ASCII
	keep   leniency

	changed    int  // lines and elements that were kept as text
	wellFormed bool // the text is known to have the syntax of JSON
}

// takeFunc receives the canonical text of a value.
type takeFunc func(value []byte) error

// each calls take with each value, up to the first error of the body or of take.
// It returns the number of lines or elements that it has kept as text.
func (d decoder) each(take takeFunc) (changed int, err error) {
	d.text = bytes.TrimPrefix(d.text, []byte("\ufeff")) // a byte-order mark
	// The refusal of a lone value costs no other one, and a program that sends an array expects its elements back.
	// In UTF-16, every line would be kept garbled.
	isUTF16 := bytes.HasPrefix(d.text, []byte("\xff\xfe")) || bytes.HasPrefix(d.text, []byte("\xfe\xff"))
	if d.keep == keepLines && (isUTF16 || !d.hasSeveralLines()) {
		d.keep = keepNone
	}
	// If such a body is valid UTF-8, no line would count as changed, although its label gives it another meaning.
	if d.latin1 && (d.keep == keepNone || d.keep == keepLines && utf8.Valid(d.text)) {
		if at := slices.IndexFunc(d.text, func(b byte) bool { return b >= utf8.RuneSelf }); at >= 0 {
			return 0, d.refuse(at, unsupported("the charset ISO-8859-1 is supported only for ASCII; send UTF-8"))
		}
	}
	if d.format == formatJSON {
		err = d.elements(take)
	} else {
		err = d.lines(take)
	}
	return d.changed, err
}

// hasSeveralLines reports whether the body has a value on each line, and more than one.
func (d *decoder) hasSeveralLines() bool {
	switch d.format {
	case formatText:
		return bytes.Contains(bytes.TrimSuffix(d.text, []byte("\n")), []byte("\n"))
	case formatNDJSON:
		return bytes.Contains(bytes.Trim(d.text, " \t\r\n"), []byte("\n")) // blank lines are not values
	}
	return false
}

// elements reads a body that is an array, or one value of another kind.
func (d *decoder) elements(take takeFunc) error {
	s := &jsonscan.Scanner{In: d.text}
	if s.Peek() == '[' {
		s.Array(func() { d.element(s, take) })
	} else {
		d.element(s, take)
	}
	if s.Peek(); s.At < len(s.In) {
		s.Fail(s.At, "unexpected data after the value; for a value on each line, send Content-Type: %s", formatNDJSON)
	}
	if e, ok := s.Err.(*value.Error); ok {
		return d.locate(e.At, bad("%s", e.Reason))
	}
	return s.Err
}

// flaw is the reason why a line or an element cannot be a value.
type flaw struct {
	at      int // offset in the line or element
	failure *failure
}

// lines reads a body that has a value on each line.
func (d *decoder) lines(take takeFunc) error {
	start := 0
	for line := range bytes.Lines(d.text) {
		content := bytes.TrimSuffix(bytes.TrimSuffix(line, []byte("\n")), []byte("\r"))
		var err error
		switch text, f := d.lineValue(content); {
		case f != nil && d.keep == keepLines && d.format == formatNDJSON && !json.Valid(content):
			// The whole body may have another format, such as indented JSON.
			f = syntaxFlaw(content, f)
			err = d.refuse(start+f.at, f.failure)
		case f != nil:
			err = d.salvage(start, len(content), f, take)
		case text != nil:
			err = take(text)
		}
		if err != nil {
			return err
		}
		start += len(line)
	}
	return nil
}

// lineValue returns the value of a line, or nil for a blank line of NDJSON.
func (d *decoder) lineValue(line []byte) (text []byte, f *flaw) {
	if d.format == formatText {
		return d.textValue(line)
	}
	s := jsonscan.Scanner{In: line}
	if s.Peek(); s.At == len(line) {
		return nil, nil
	}
	text, n, f := d.jsonValue(line[s.At:])
	if f != nil {
		f.at += s.At
		return nil, f
	}
	s.At += n
	if s.Peek(); s.At < len(line) {
		return nil, &flaw{at: s.At, failure: bad("unexpected data after the value")}
	}
	return text, nil
}

// textValue returns a line as a string.
func (d *decoder) textValue(line []byte) (text []byte, f *flaw) {
	if len(line) > d.limits.ValueBytes { // before it is copied
		return nil, d.tooLong()
	}
	if !utf8.Valid(line) {
		return nil, &flaw{failure: bad("the line is not valid UTF-8; convert it, or replace the invalid bytes")}
	}
	if text = value.Bytes(line).Payload(); len(text) > d.limits.ValueBytes {
		return nil, d.tooLong()
	}
	return text, nil
}

// jsonValue returns the JSON value at the start of in, and the bytes that it takes there.
func (d *decoder) jsonValue(in []byte) (text []byte, n int, f *flaw) {
	// Scan may copy what it reads, so it gets no more than in any other request. With
	// the margin, an error that the cut causes has an offset beyond that limit.
	const margin = len(`\ud83d\ude00`)
	text, n, err := value.Scan(in[:min(len(in)-margin, d.limits.BodyBytes)+margin])
	switch e, failed := err.(*value.Error); {
	case n > d.limits.BodyBytes, failed && e.At > d.limits.BodyBytes, len(text) > d.limits.ValueBytes:
		return nil, 0, d.tooLong()
	case failed:
		return nil, 0, &flaw{at: e.At, failure: bad("%s", e.Reason)}
	}
	return text, n, nil
}

func (d *decoder) tooLong() *flaw {
	return &flaw{failure: tooLarge("values are limited to %d bytes of JSON; shorten this one, or raise the servers' --max-value", d.limits.ValueBytes)}
}

// element reads an element of the body's array, or its only value.
func (d *decoder) element(s *jsonscan.Scanner, take takeFunc) {
	s.Peek()
	start := s.At
	text, n, f := d.jsonValue(s.In[start:])
	var err error
	if f == nil {
		s.At += n
		err = take(text)
	} else if err = d.checkSyntax(start, f); err == nil {
		s.Skip()
		err = d.salvage(start, s.At-start, f, take)
	}
	if err != nil {
		s.Stop(err)
	}
}

// checkSyntax returns an error if the body is malformed: then the end of an element with a flaw
// would be a guess. encoding/json accepts invalid UTF-8, half a surrogate pair and a depth of 10,000.
func (d *decoder) checkSyntax(start int, f *flaw) error {
	d.wellFormed = d.wellFormed || json.Valid(d.text)
	if d.wellFormed {
		return nil
	}
	f = syntaxFlaw(d.text, &flaw{at: start + f.at, failure: f.failure})
	return d.locate(f.at, f.failure)
}

// syntaxFlaw returns the error in the syntax of a malformed text. found is the flaw at which the decoder has stopped.
func syntaxFlaw(text []byte, found *flaw) *flaw {
	e := new(json.SyntaxError)
	errors.As(json.Unmarshal(text, new(json.RawMessage)), &e) // it checks the syntax before it decodes anything
	at := max(int(e.Offset)-1, 0)
	if found.failure.status == http.StatusBadRequest && found.at >= at { // it is that error, in plainer words
		return found
	}
	return &flaw{at: at, failure: bad("malformed JSON: %v", e)}
}

// salvage passes the n bytes at start to take as text, or returns the refusal for their flaw.
func (d *decoder) salvage(start, n int, f *flaw, take takeFunc) error {
	if d.keep == keepNone {
		return d.refuse(start+f.at, f.failure)
	}
	d.changed++
	for rest := d.text[start:][:n]; len(rest) > 0; {
		var piece value.Value
		piece, rest = input.CutLenient(rest, d.limits.ValueBytes)
		if err := take(piece.Payload()); err != nil {
			return err
		}
	}
	return nil
}

// refuse completes a failure that lenient=true would avoid.
func (d *decoder) refuse(at int, f *failure) *failure {
	f.Message += "; with ?lenient=true, what cannot be a value is kept as text"
	return d.locate(at, f)
}

// locate adds the line and the column of an offset to a failure. Columns count bytes.
func (d *decoder) locate(at int, f *failure) *failure {
	before := d.text[:at]
	line := 1 + bytes.Count(before, []byte("\n"))
	column := at - bytes.LastIndexByte(before, '\n')
	f.Message = fmt.Sprintf("line %d, column %d: %s", line, column, f.Message)
	return f
}
