package input

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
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
	d := jsontext.NewDecoder(bytes.NewReader(object), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	if first, _ := d.ReadToken(); first.Kind() != '{' {
		return nil, errors.New("not an object")
	}
	token, err := d.ReadToken()
	for err == nil && token.Kind() != '}' {
		name := token.String()
		var value jsontext.Value
		if value, err = d.ReadValue(); err == nil {
			fields = append(fields, Field{name, value.Clone()})
			token, err = d.ReadToken()
		}
	}
	switch bad, isMalformed := errors.AsType[*jsontext.SyntacticError](err); {
	case errors.Is(err, io.ErrUnexpectedEOF):
		return nil, errors.New("the object is incomplete")
	case isMalformed:
		return nil, bad.Err // without the name of the package
	case len(bytes.TrimSpace(object[d.InputOffset():])) > 0:
		return nil, errors.New("text follows the object")
	}
	return fields, nil
}
