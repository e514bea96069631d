package describe

import (
	"fmt"
	"iter"
	"reflect"
	"strings"

	"paxos/protocol"
)

// Style selects what a description shows. The zero Style shows nothing that a user has supplied, and is the one for logs.
type Style struct {
	// Payloads shows nonces, and the start of each run's first payload.
	Payloads bool
}

const hidden = "(hidden)"

// Message returns a message's type and its Fields, like "prepare ballot=3.1.0001 from=1".
func (s Style) Message(m protocol.Message) string {
	line := m.Type().String()
	for name, text := range s.Fields(m) {
		line += " " + name + "=" + text
	}
	return line
}

// Fields yields the name and the Text of each field that is not zero. m is a struct, or points to one.
func (s Style) Fields(m any) iter.Seq2[string, string] {
	return func(yield func(name, text string) bool) {
		for field, f := range reflect.Indirect(reflect.ValueOf(m)).Fields() {
			_, always := f.Interface().(protocol.Value) // the empty value is the no-op
			text := s.Text(f.Interface())
			if field.Name == "Token" && !s.Payloads { // a client takes that of its Ping from its nonce
				text = hidden
			}
			if (always || !f.IsZero()) && !yield(strings.ToLower(field.Name), text) {
				return
			}
		}
	}
}

// Text describes a field of a message.
func (s Style) Text(v any) string {
	switch v := v.(type) {
	case protocol.Value:
		return s.value(v)
	case []byte:
		return fmt.Sprintf("%d bytes", len(v))
	case protocol.Nonce:
		if !s.Payloads { // a nonce opens its session again
			return hidden
		}
		return fmt.Sprintf("%q", strings.TrimRight(string(v[:]), "\x00"))
	case protocol.Peer:
		return fmt.Sprintf("%s-%d", v.Role, v.ID)
	case protocol.StoreBinding:
		return fmt.Sprintf("%d:%x", v.Acceptor, uint64(v.Store))
	case protocol.Vote:
		return fmt.Sprintf("%d@%s=%s", v.Instance, v.Ballot, s.value(v.Value))
	case protocol.Decision:
		return fmt.Sprintf("%d=%s", v.Instance, s.value(v.Value))
	case protocol.Run:
		if !s.Payloads {
			return fmt.Sprintf("session %d commands %d-%d", v.Session, v.First, v.Last())
		}
		first, _, _ := protocol.NextPayload(v.Block)
		return fmt.Sprintf("%d:%d-%d %.6q", v.Session, v.First, v.Last(), first)
	}
	list := reflect.ValueOf(v)
	if list.Kind() != reflect.Slice {
		return fmt.Sprintf("%+v", v)
	}
	if list.Len() > 8 { // a page can have thousands of votes
		return fmt.Sprintf("(%d)", list.Len())
	}
	parts := make([]string, list.Len())
	for i := range parts {
		parts[i] = s.Text(list.Index(i).Interface())
	}
	return "[" + strings.Join(parts, ", ") + "]"
}

func (s Style) value(v protocol.Value) string {
	var items []string
	for rest := v; len(rest) > 0; {
		item, after, err := rest.Next()
		switch {
		case err != nil && !s.Payloads:
			return s.Text([]byte(v))
		case err != nil: // an arbitrary value, as in tests of the acceptor and the learner
			return fmt.Sprintf("%q", []byte(v))
		case item.Change != nil:
			items = append(items, fmt.Sprintf("change epoch=%d settle=%t voters=%v", item.Change.Epoch, item.Change.Settle, protocol.IDs(item.Change.Voters)))
		case item.Retain != nil:
			items = append(items, s.Message(item.Retain))
		case item.Open:
			items = append(items, "open "+s.Text(item.Nonce))
		default:
			items = append(items, s.Text(item.Run))
		}
		rest = after
	}
	if len(items) == 0 {
		return "no-op"
	}
	return s.Text(items)
}
