package server

import (
	"bytes"
	"fmt"
	"mime"
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"

	"paxos/server/internal/jsonscan"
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

// formatOf returns the format that the headers of a request state.
func formatOf(h http.Header) (bodyFormat, error) {
	stated := h.Get("Content-Type")
	media, parameters, err := mime.ParseMediaType(stated)
	if err != nil || !slices.Contains(bodyFormats, bodyFormat(media)) {
		return "", unsupported("unsupported Content-Type %.80q: use %s (a JSON value on each line), %s (each line is a string) or %s (one value, or an array of values)",
			stated, formatNDJSON, formatText, formatJSON)
	}
	if charset := parameters["charset"]; !slices.Contains([]string{"", "utf-8", "utf8", "us-ascii"}, strings.ToLower(charset)) {
		return "", unsupported("unsupported charset %.80q: send UTF-8", charset)
	}
	return bodyFormat(media), nil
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

// decoder finds the values in the body of POST /v1/values.
type decoder struct {
	text   []byte
	format bodyFormat
	limits *Limits
}

// each calls take with the canonical text of each value, up to the first error of the body or of take.
func (d decoder) each(take func(value []byte) error) error {
	d.text = bytes.TrimPrefix(d.text, []byte("\ufeff")) // a byte-order mark
	s := &jsonscan.Scanner{In: d.text}
	switch {
	case d.format != formatJSON:
		d.lines(s, take)
	case s.Peek() == '[':
		s.Array(func() { d.jsonValue(s, take) })
	default:
		d.jsonValue(s, take)
	}
	if s.Peek(); s.At < len(s.In) {
		s.Fail(s.At, "unexpected data after the value; for a value on each line, send Content-Type: %s", formatNDJSON)
	}
	if e, ok := s.Err.(*value.Error); ok {
		return d.locate(e.At, bad("%s", e.Reason))
	}
	return s.Err
}

// lines reads a body that has a value on each line.
func (d decoder) lines(s *jsonscan.Scanner, take func([]byte) error) {
	start := 0
	for line := range bytes.Lines(d.text) {
		content := bytes.TrimSuffix(bytes.TrimSuffix(line, []byte("\n")), []byte("\r"))
		s.In = d.text[:start+len(content)] // no value continues in the next line
		s.At = start
		if d.format == formatText {
			d.textValue(s, take)
		} else if s.Peek(); s.At < len(s.In) {
			d.jsonValue(s, take)
		}
		if s.Peek(); s.At < len(s.In) {
			s.Fail(s.At, "unexpected data after the value")
		}
		if s.Err != nil {
			return
		}
		start += len(line)
	}
}

// textValue reads the rest of the scanner's text as a string.
func (d decoder) textValue(s *jsonscan.Scanner, take func([]byte) error) {
	switch line := s.In[s.At:]; {
	case len(line) > d.limits.ValueBytes: // before it is copied
		d.refuseSize(s)
	case !utf8.Valid(line):
		s.Fail(s.At, "the line is not valid UTF-8; convert it, or replace the invalid bytes")
	default:
		d.accept(s, value.Bytes(line).Payload(), len(line), take)
	}
}

// jsonValue reads one JSON value.
func (d decoder) jsonValue(s *jsonscan.Scanner, take func([]byte) error) {
	// Scan may copy what it reads, so it gets no more than in any other request. With
	// the margin, an error that the cut causes has an offset beyond that limit.
	const margin = len(`\ud83d\ude00`)
	s.Peek()
	rest := s.In[s.At:]
	text, n, err := value.Scan(rest[:min(len(rest)-margin, d.limits.BodyBytes)+margin])
	switch e, failed := err.(*value.Error); {
	case n > d.limits.BodyBytes, failed && e.At > d.limits.BodyBytes:
		d.refuseSize(s)
	case failed:
		s.Fail(s.At+e.At, "%s", e.Reason)
	default:
		d.accept(s, text, n, take)
	}
}

// accept passes a value to take, and skips its n bytes of the body.
func (d decoder) accept(s *jsonscan.Scanner, text []byte, n int, take func([]byte) error) {
	if len(text) > d.limits.ValueBytes {
		d.refuseSize(s)
		return
	}
	s.At += n
	if err := take(text); err != nil {
		s.Stop(err)
	}
}

func (d decoder) refuseSize(s *jsonscan.Scanner) {
	s.Stop(d.locate(s.At, tooLarge("values are limited to %d bytes of JSON; shorten this one, or raise the servers' --max-value", d.limits.ValueBytes)))
}

// locate adds the line and the column of an offset to a failure. Columns count bytes.
func (d decoder) locate(at int, f *failure) *failure {
	before := d.text[:at]
	line := 1 + bytes.Count(before, []byte("\n"))
	column := at - bytes.LastIndexByte(before, '\n')
	f.Message = fmt.Sprintf("line %d, column %d: %s", line, column, f.Message)
	return f
}
