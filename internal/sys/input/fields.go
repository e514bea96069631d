package input

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
)

// Field is a field of a JSON object.
type Field struct {
	Name  string
	Value json.RawMessage
}

// Fields returns all fields of a JSON object, in their order and as they are spelled. Decoding into a
// struct would ignore the case of a name, and keep only the last of two fields with one name.
func Fields(object []byte) (fields []Field, err error) {
	d := json.NewDecoder(bytes.NewReader(object))
	if first, _ := d.Token(); first != json.Delim('{') {
		return nil, errors.New("not an object")
	}
	for err == nil && d.More() {
		var name json.Token
		if name, err = d.Token(); err == nil {
			var f Field
			f.Name, _ = name.(string) // Token returns an error for any other name
			err = d.Decode(&f.Value)
			fields = append(fields, f)
		}
	}
	if err == nil {
		_, err = d.Token() // the closing brace
	}
	switch {
	case err == io.EOF || err == io.ErrUnexpectedEOF:
		return nil, errors.New("the object is incomplete")
	case err != nil:
		return nil, err
	case len(bytes.TrimSpace(object[d.InputOffset():])) > 0:
		return nil, errors.New("text follows the object")
	}
	return fields, nil
}
