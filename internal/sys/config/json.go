package config

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"paxos/internal/sys/input"
)

const expectJSON = `expected an object like {"n": "3", "clients": {"ip": "239.0.0.1", "port": 5000}, ...}`

// parseJSON parses the form of the file that the course's harness of 2026 writes.
// It has the same keys, and "n" for acceptor_count.
func (p *parser) parseJSON(text string) error {
	seek := func(offset int64) { p.line = 1 + strings.Count(strings.TrimRight(text[:offset], "\n"), "\n") }
	if bad, ok := errors.AsType[*json.SyntaxError](json.Unmarshal([]byte(text), new(json.RawMessage))); ok {
		seek(bad.Offset)
		return fmt.Errorf("%s:%d: %v: %s", p.file, p.line, bad, expectJSON)
	}
	d := json.NewDecoder(strings.NewReader(text))
	_, err := d.Token()
	for err == nil && d.More() {
		var key json.Token
		var value json.RawMessage
		if key, err = d.Token(); err != nil {
			break
		}
		seek(d.InputOffset())
		if err = d.Decode(&value); err == nil {
			err = p.setJSON(fmt.Sprint(key), value)
		}
	}
	return err
}

func (p *parser) setJSON(name string, value json.RawMessage) error {
	if name == "n" {
		name = "acceptor_count"
	}
	if value[0] != '{' {
		return p.set(name, strings.Fields(scalar(value)))
	}
	fields, _ := input.Fields(value) // parseJSON has checked the syntax
	group := make(map[string]json.RawMessage)
	for _, f := range fields {
		group[strings.ToLower(f.Name)] = f.Value
	}
	if len(fields) != 2 || group["ip"] == nil || group["port"] == nil {
		return fmt.Errorf(`%s:%d: key %q: expected the fields "ip" and "port" once each, and no others`, p.file, p.line, shorten(name))
	}
	return p.set(name, []string{scalar(group["ip"]), scalar(group["port"])})
}

// scalar returns the characters of a string, and the text of any other value.
func scalar(value json.RawMessage) string {
	var s string
	if value[0] != '"' || json.Unmarshal(value, &s) != nil {
		return string(value)
	}
	return s
}
