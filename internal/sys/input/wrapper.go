package input

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
)

// Unwrap returns the value in a line such as {"index": 0, "value": 7}. The index is optional.
// Any other name, spelling or repetition of a field is an error, so that no part of a user's object is lost.
func Unwrap(line []byte) ([]byte, error) {
	const want = `want a value, or {"index": N, "value": VALUE}`
	fields, err := Fields(line)
	if err != nil {
		return nil, fmt.Errorf("%w; %s", err, want)
	}
	var index, value json.RawMessage
	for _, f := range fields {
		switch {
		case f.Name == "index" && index == nil:
			index = f.Value
		case f.Name == "value" && value == nil:
			value = f.Value
		case f.Name == "index" || f.Name == "value":
			return nil, fmt.Errorf("field %q appears twice; %s", f.Name, want)
		default:
			return nil, fmt.Errorf("unknown field %.40q; %s", f.Name, want)
		}
	}
	if value == nil {
		return nil, errors.New(want)
	}
	if _, err := strconv.ParseUint(string(index), 10, 64); index != nil && err != nil {
		return nil, fmt.Errorf(`"index" is %.40s: want a whole number from 0 without a decimal point, or omit it`, index)
	}
	return value, nil
}

// CutExported is a shortcut for [Unwrap] if a line begins and ends exactly as `paxos export`
// writes it. It does not check the text in between, which is the result only if it is one JSON value.
func CutExported(line []byte) (between []byte, ok bool) {
	rest, begins := bytes.CutPrefix(line, []byte(`{"index":`))
	index, rest, named := bytes.Cut(rest, []byte(`,"value":`))
	between, ends := bytes.CutSuffix(rest, []byte("}"))
	if !begins || !named || !ends {
		return nil, false
	}
	_, err := strconv.ParseUint(string(index), 10, 64)
	return between, err == nil && (len(index) == 1 || index[0] != '0') // JSON has no leading zeros
}

// IsWrapper reports whether [Unwrap] accepts a line.
func IsWrapper(line []byte) bool {
	_, err := Unwrap(line)
	return err == nil
}

// ResemblesWrapper reports whether a line is an object with a field "value", and no other but "index",
// in any case and any number of times.
func ResemblesWrapper(line []byte) (hasValue bool) {
	fields, _ := Fields(line) // none after an error
	for _, f := range fields {
		if strings.EqualFold(f.Name, "value") {
			hasValue = true
		} else if !strings.EqualFold(f.Name, "index") {
			return false
		}
	}
	return hasValue
}

// Watched is a file to import whose owner wants to know what the import has assumed.
type Watched struct {
	io.Reader
	// Unwrapping is called once, with the line of the first object, if that is a wrapper.
	Unwrapping func(line uint64)
	// Unfinished is called with the last line, if that was imported although it has no newline.
	Unfinished func(line uint64)
}
