package input

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
)

// wrapper is the object around a value in a line of JSON.
type wrapper struct {
	Index json.RawMessage `json:"index"`
	Value json.RawMessage `json:"value"`
}

// IsWrapper reports whether a line is an object with the field "value", and no other but "index".
func IsWrapper(line []byte) bool {
	_, err := parseWrapper(line)
	return err == nil
}

// Unwrap returns the value in a line such as {"index": 0, "value": 7}. The index is optional.
func Unwrap(line []byte) ([]byte, error) {
	w, err := parseWrapper(line)
	if err == nil && w.Index != nil && json.Unmarshal(w.Index, new(uint64)) != nil {
		err = fmt.Errorf(`"index" is %.40s: want a whole number from 0 without a decimal point, or omit it`, w.Index)
	}
	return w.Value, err
}

func parseWrapper(line []byte) (w wrapper, err error) {
	d := json.NewDecoder(bytes.NewReader(line))
	d.DisallowUnknownFields()
	const want = `want a value, or {"index": N, "value": VALUE}`
	switch err := d.Decode(&w); {
	case errors.Is(err, io.ErrUnexpectedEOF):
		return w, errors.New("the object is incomplete; " + want)
	case err != nil:
		return w, fmt.Errorf("%s; %s", strings.TrimPrefix(err.Error(), "json: "), want)
	case w.Value == nil || d.More():
		return w, errors.New(want)
	}
	return w, nil
}
