package transcript

import (
	"fmt"
	"reflect"
	"strings"

	"paxos/protocol"
)

// Recipient returns the recipients of a message, like "acceptors" or "acceptors,
// for acceptor-2".
func Recipient(s protocol.Send) string {
	if s.Only == (protocol.Peer{}) {
		return s.To.String()
	}
	return fmt.Sprintf("%s, for %s", s.To, text(s.Only))
}

// Message returns a message's type and the fields that are not zero, like
// "prepare ballot=3.1.0001 from=1".
func Message(m protocol.Message) string {
	line, fields := m.Type().String(), reflect.ValueOf(m).Elem()
	for i := range fields.NumField() {
		f := fields.Field(i)
		if _, always := f.Interface().(protocol.Value); always || !f.IsZero() {
			line += " " + strings.ToLower(fields.Type().Field(i).Name) + "=" + text(f.Interface())
		}
	}
	return line
}

func text(v any) string {
	switch v := v.(type) {
	case protocol.Value:
		return value(v)
	case []byte:
		return fmt.Sprintf("%d bytes", len(v))
	case protocol.Nonce:
		return fmt.Sprintf("%q", strings.TrimRight(string(v[:]), "\x00"))
	case protocol.Peer:
		return fmt.Sprintf("%s-%d", v.Role, v.ID)
	case protocol.StoreBinding:
		return fmt.Sprintf("%d:%x", v.Acceptor, uint64(v.Store))
	case protocol.Vote:
		return fmt.Sprintf("%d@%s=%s", v.Instance, v.Ballot, value(v.Value))
	case protocol.Decision:
		return fmt.Sprintf("%d=%s", v.Instance, value(v.Value))
	case protocol.Run:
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
		parts[i] = text(list.Index(i).Interface())
	}
	return "[" + strings.Join(parts, ", ") + "]"
}

func value(v protocol.Value) string {
	var items []string
	for rest := v; len(rest) > 0; {
		item, after, err := rest.Next()
		switch {
		case err != nil: // an arbitrary value, as in tests of the acceptor and the learner
			return fmt.Sprintf("%q", []byte(v))
		case item.Change != nil:
			items = append(items, fmt.Sprintf("change epoch=%d settle=%t voters=%v", item.Change.Epoch, item.Change.Settle, protocol.IDs(item.Change.Voters)))
		case item.Retain != nil:
			items = append(items, Message(item.Retain))
		case item.Open:
			items = append(items, "open "+text(item.Nonce))
		default:
			items = append(items, text(item.Run))
		}
		rest = after
	}
	if len(items) == 0 {
		return "no-op"
	}
	return text(items)
}
