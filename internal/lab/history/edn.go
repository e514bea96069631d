package history

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"paxos/internal/lab/history/edn"
)

// ReadEDN reads a history written by this package or by other tools: one map per line, or
// vectors of maps, also as records (#jepsen.history.Op{...}). Keys can be in any order,
// and unknown keys are ignored. Invalid input returns an *edn.Error with line and column.
//
// The order of the operations is that of the text. An operation without an :index gets its
// position as the index, and one without a :time gets the time of the previous operation.
func ReadEDN(r io.Reader) ([]Op, error) {
	var ops []Op
	for in := edn.NewReader(r); ; {
		v, err := in.Next()
		if errors.Is(err, io.EOF) {
			return ops, nil
		}
		if err == nil {
			ops, err = appendOps(ops, v, in.Began())
		}
		if err != nil {
			return nil, fmt.Errorf("read a history: %w", err)
		}
	}
}

// appendOps appends an operation or a sequence of operations.
func appendOps(ops []Op, v any, at edn.Position) ([]Op, error) {
	var all []any
	switch some := v.(type) {
	case edn.Vector:
		all = some
	case edn.List:
		all = some
	default:
		if _, ok := asMap(v); !ok {
			return nil, wrong(at, "this is not an operation: %s", brief(v))
		}
		all = []any{v}
	}
	for i, one := range all {
		m, ok := asMap(one)
		if !ok {
			return nil, wrong(at, "element %d of what begins here is not an operation: %s", i, brief(one))
		}
		o := Op{Index: len(ops)}
		if len(ops) > 0 {
			o.Time = ops[len(ops)-1].Time
		}
		if err := o.read(&m); err != nil {
			return nil, err
		}
		ops = append(ops, o)
	}
	return ops, nil
}

func wrong(at edn.Position, format string, args ...any) error {
	return &edn.Error{At: at, Text: fmt.Sprintf(format, args...)}
}

// brief returns a value as text for error messages, truncated.
func brief(v any) string { return edn.Shorten(edn.String(v), 60) }

// asMap returns v as a map. It removes the tag of a record.
func asMap(v any) (edn.Map, bool) {
	if t, ok := v.(edn.Tagged); ok {
		v = t.Value
	}
	m, ok := v.(edn.Map)
	return m, ok
}

// read sets the fields of an operation that a map has.
func (o *Op) read(m *edn.Map) error {
	for _, p := range m.Pairs {
		if err := o.set(p); err != nil {
			return wrong(m.At, "in this operation: %v", err)
		}
	}
	for _, key := range []string{"type", "f", "process"} {
		if _, ok := m.Get(key); !ok {
			return wrong(m.At, "this operation has no :%s", key)
		}
	}
	v, _ := m.Get("value")
	o.Value = valueOf(o.F, v)
	o.Batch = batchOf(m)
	return nil
}

// batchOf returns the batch of an operation, or nil if it has none in the format of this package.
func batchOf(m *edn.Map) *Batch {
	f := fields{m: m, ok: true}
	values, _ := f.get("batch").(edn.Ints)
	if b := (Batch{Values: values, IfLength: f.number("if-length", Unknown)}); f.ok && len(values) > 0 {
		return &b
	}
	return nil
}

// set sets one field of an operation, except the value, whose type depends on the other fields.
func (o *Op) set(p edn.Pair) error {
	key, _ := nameOf(p.Key)
	name, named := nameOf(p.Value)
	number, isNumber := p.Value.(int64)
	isNumber = isNumber || p.Value == nil // treated as missing
	switch key {
	case "type":
		i := slices.Index(typeNames[:Refused], name)
		if i < 0 {
			return fmt.Errorf(":type %s; want :invoke, :ok, :fail or :info", brief(p.Value))
		}
		o.Type = Type(i)
	case "f":
		if !named && p.Value != nil {
			return fmt.Errorf(":f %s; want a keyword", brief(p.Value))
		}
		o.F = F(name)
	case "process":
		if o.Process = int(number); named { // a named process is the nemesis
			o.Process = Nemesis
		} else if p.Value == nil || !isNumber || number < 0 || number > math.MaxInt32 {
			return fmt.Errorf(":process %s; want a number from 0 on, or :nemesis", brief(p.Value))
		}
	case "index", "time":
		switch {
		case !isNumber:
			return fmt.Errorf(":%s %s; want an integer", key, brief(p.Value))
		case p.Value == nil:
		case key == "index":
			o.Index = int(number)
		default:
			o.Time = number
		}
	case "error":
		o.Error = textOf(p.Value)
	case "client":
		o.Client = textOf(p.Value)
	case "node":
		o.Node = textOf(p.Value)
	}
	return nil
}

// nameOf returns a keyword, string or symbol as a string.
func nameOf(v any) (string, bool) {
	switch v := v.(type) {
	case edn.Keyword:
		return string(v), true
	case edn.Symbol:
		return string(v), true
	case string:
		return v, true
	}
	return "", false
}

// textOf returns a string unchanged, and any other value as EDN.
func textOf(v any) string {
	if v == nil {
		return ""
	}
	if s, ok := v.(string); ok {
		return s
	}
	return edn.String(v)
}

// valueOf converts a value to the type that this package has for it, if any.
func valueOf(f F, v any) any {
	switch v := v.(type) {
	case edn.Ints:
		if f == CAS && len(v) == 2 {
			return Swap{v[0], v[1]}
		}
		return List(v)
	case edn.Vector:
		if len(v) == 0 {
			return List{}
		}
	case edn.List:
		return listOf(v)
	case edn.Map, edn.Tagged:
		if m, ok := asMap(v); ok {
			return answerOf(&m, v)
		}
	}
	return v
}

// listOf converts a list of integers to a List, and any other list to a vector.
func listOf(v edn.List) any {
	ints := make(List, len(v))
	for i, one := range v {
		n, ok := one.(int64)
		if !ok {
			return edn.Vector(v)
		}
		ints[i] = n
	}
	return ints
}

// answerOf converts the maps that this package writes, and returns other values unchanged.
func answerOf(m *edn.Map, asIs any) any {
	f := fields{m: m, ok: true}
	var answer any
	switch value, index, length := f.get("appended-value"), f.get("index"), f.get("length"); {
	case value != nil:
		a := Appended{Value: f.number("appended-value", 0), Index: f.number("index", Unknown), Hash: f.hash()}
		if state := f.get("new-state"); state != nil {
			list, isList := valueOf(Read, state).(List)
			a.State, f.ok = list, f.ok && isList
		}
		f.ok = f.ok && a.Index >= Unknown
		answer = a
	case length == nil:
		return asIs
	case index != nil:
		e := Entry{Index: f.number("index", 0), Found: f.get("value") != nil, Value: f.number("value", 0), Length: f.number("length", 0)}
		f.ok = f.ok && e.Index >= 0 && e.Length >= 0
		answer = e
	default:
		l := Length{Length: f.number("length", 0), Hash: f.hash()}
		f.ok = f.ok && l.Length >= 0
		answer = l
	}
	if !f.ok {
		return asIs
	}
	return answer
}

// fields reads the fields of an answer. ok is false once a field has the wrong type.
type fields struct {
	m  *edn.Map
	ok bool
}

// get returns a field, or nil if it is missing or nil.
func (f *fields) get(key string) any {
	v, _ := f.m.Get(key)
	return v
}

func (f *fields) number(key string, missing int64) int64 {
	v := f.get(key)
	if v == nil {
		return missing
	}
	i, isInt := v.(int64)
	f.ok = f.ok && isInt
	return i
}

func (f *fields) hash() (hash uint64) {
	if v := f.get("hash"); v != nil {
		text, _ := v.(string)
		_, err := fmt.Sscanf(text, "%016x", &hash)
		f.ok = f.ok && err == nil && hash != 0 && hashText(hash) == text
	}
	return hash
}

// WriteEDN writes a history in Jepsen's format, one map per line.
func WriteEDN(w io.Writer, ops []Op) error {
	out := bufio.NewWriterSize(w, 256<<10)
	var line []byte
	for i := range ops {
		line = append(AppendOp(line[:0], &ops[i]), '\n')
		if _, err := out.Write(line); err != nil {
			return fmt.Errorf("write operation %d: %w", ops[i].Index, err)
		}
	}
	return out.Flush()
}

// AppendOp appends an operation as a map, without a newline.
func AppendOp(dst []byte, o *Op) []byte {
	dst = fmt.Appendf(dst, "{:type :%v, :f ", o.Type)
	dst = edn.Append(dst, nameFor(o.F))
	dst = appendValue(append(dst, ", :value "...), o.Value)
	if o.Process == Nemesis {
		dst = append(dst, ", :process :nemesis"...)
	} else {
		dst = fmt.Appendf(dst, ", :process %d", o.Process)
	}
	dst = fmt.Appendf(dst, ", :time %d, :index %d", o.Time, o.Index)
	if b := o.Batch; b != nil {
		if dst = edn.Append(append(dst, ", :batch "...), edn.Ints(b.Values)); b.IfLength != Unknown {
			dst = fmt.Appendf(dst, ", :if-length %d", b.IfLength)
		}
	}
	for _, extra := range []struct{ key, text string }{{"error", o.Error}, {"client", o.Client}, {"node", o.Node}} {
		if extra.text != "" {
			dst = append(append(append(dst, ", :"...), extra.key...), ' ')
			dst = edn.Append(dst, extra.text)
		}
	}
	return append(dst, '}')
}

// nameFor returns f as a keyword, or as a string if it is not a valid keyword.
func nameFor(f F) any {
	if f == "" {
		return nil
	}
	for _, c := range f {
		if !(c == '-' || c == '_' || '0' <= c && c <= '9' || 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z') {
			return string(f)
		}
	}
	return edn.Keyword(f)
}

func appendValue(dst []byte, v any) []byte {
	switch v := v.(type) {
	case List:
		return edn.Append(dst, edn.Ints(v))
	case Appended:
		return appendAppended(dst, v)
	case Length:
		dst = appendHash(fmt.Appendf(dst, "{:length %d", v.Length), v.Hash)
		return append(dst, '}')
	case Entry:
		dst = fmt.Appendf(dst, "{:index %d", v.Index)
		if v.Found {
			dst = fmt.Appendf(dst, ", :value %d", v.Value)
		}
		return fmt.Appendf(dst, ", :length %d}", v.Length)
	case Swap:
		return fmt.Appendf(dst, "[%d %d]", v.Old, v.New)
	}
	return edn.Append(dst, v)
}

func appendAppended(dst []byte, v Appended) []byte {
	dst = fmt.Appendf(dst, "{:appended-value %d", v.Value)
	if v.Index != Unknown {
		dst = fmt.Appendf(dst, ", :index %d", v.Index)
	}
	dst = appendHash(dst, v.Hash)
	if v.State != nil {
		dst = edn.Append(append(dst, ", :new-state "...), edn.Ints(v.State))
	}
	return append(dst, '}')
}

func appendHash(dst []byte, hash uint64) []byte {
	if hash == 0 {
		return dst
	}
	return fmt.Appendf(dst, `, :hash "%s"`, hashText(hash))
}
