package lines

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
)

// TooLongError reports a line that is longer than a value may be.
type TooLongError struct {
	Line  uint64 // starting at 1
	Limit int    // bytes
}

func (e *TooLongError) Error() string {
	return fmt.Sprintf("line %d of stdin is longer than %d bytes, the most that one value can have here: shorten it", e.Line, e.Limit)
}

// Reader reads values, one per line.
type Reader struct {
	in    *bufio.Reader
	limit int
	line  uint64
}

// readAhead is the minimum size of the read buffer, in bytes.
const readAhead = 64 << 10

// NewReader returns a Reader for lines of at most limit bytes, not counting their end.
func NewReader(in io.Reader, limit int) *Reader {
	size := max(limit+len("\r\n"), readAhead)
	return &Reader{in: bufio.NewReaderSize(in, size), limit: limit}
}

// Next returns the next value, which is valid until the next call. It returns
// io.EOF after the last value, a *[TooLongError], or the error of the input.
func (r *Reader) Next() ([]byte, error) {
	line, err := r.in.ReadSlice('\n')
	switch {
	case err == io.EOF && len(line) == 0:
		return nil, io.EOF
	case err != nil && err != io.EOF && err != bufio.ErrBufferFull:
		return nil, fmt.Errorf("read line %d of stdin: %w", r.line+1, err)
	}
	r.line++
	line = bytes.TrimSuffix(bytes.TrimSuffix(line, []byte("\n")), []byte("\r"))
	if err == bufio.ErrBufferFull || len(line) > r.limit {
		return nil, &TooLongError{Line: r.line, Limit: r.limit}
	}
	return line, nil
}
