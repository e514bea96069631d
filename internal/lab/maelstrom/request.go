package maelstrom

import (
	"encoding/json"
	"errors"
	"fmt"
)

// request is a client's request: its operations, and how to reply.
type request struct {
	ops   []op
	reply replier
}

// parsers has a parser for each type of request.
var parsers = map[string]func(body []byte) (request, error){
	"read":  parseOne(doRead, replyRead),
	"write": parseOne(doWrite, replyDone("write_ok")),
	"cas":   parseOne(doCAS, replyDone("cas_ok")),
	"txn":   parseTxn,
}

type replier = func(results []result) (typ string, fields map[string]any, f *failure)

// parseOne returns a parser for requests of lin-kv, which have one operation.
func parseOne(do string, reply replier) func(body []byte) (request, error) {
	return func(body []byte) (request, error) {
		var f struct{ Key, Value, From, To json.RawMessage }
		if err := json.Unmarshal(body, &f); err != nil {
			return request{}, err
		}
		o := op{Do: do}
		err := setCanonical(&o.Key, "key", f.Key)
		switch do {
		case doWrite:
			err = errors.Join(err, setCanonical(&o.Value, "value", f.Value))
		case doCAS:
			err = errors.Join(err, setCanonical(&o.From, "from", f.From), setCanonical(&o.Value, "to", f.To))
		}
		return request{[]op{o}, reply}, err
	}
}

func replyRead(results []result) (string, map[string]any, *failure) {
	if !results[0].found {
		return "", nil, failed(codeNoKey, "there is no such key")
	}
	return "read_ok", map[string]any{"value": json.RawMessage(results[0].value)}, nil
}

func replyDone(typ string) replier {
	return func([]result) (string, map[string]any, *failure) { return typ, nil, nil }
}

func parseTxn(body []byte) (request, error) {
	var txn struct {
		Txn [][]json.RawMessage `json:"txn"`
	}
	if err := json.Unmarshal(body, &txn); err != nil {
		return request{}, err
	}
	if txn.Txn == nil {
		return request{}, errors.New(`"txn" is missing`)
	}
	ops := make([]op, len(txn.Txn))
	for i, micro := range txn.Txn {
		if err := ops[i].parseMicro(micro); err != nil {
			return request{}, fmt.Errorf("operation %d: %w", i, err)
		}
	}
	return request{ops, replyTxn(ops)}, nil
}

// parseMicro parses [f, key, value].
func (o *op) parseMicro(micro []json.RawMessage) error {
	if len(micro) != 3 {
		return fmt.Errorf("has %d parts, not 3", len(micro))
	}
	if err := json.Unmarshal(micro[0], &o.Do); err != nil {
		return err
	}
	switch o.Do {
	case doRead:
		return setCanonical(&o.Key, "key", micro[1])
	case doAppend:
		return errors.Join(setCanonical(&o.Key, "key", micro[1]), setCanonical(&o.Value, "value", micro[2]))
	}
	return fmt.Errorf(`is %q, neither "r" nor "append"`, o.Do)
}

// replyTxn returns the transaction with the values that its reads found, or null for missing keys.
func replyTxn(ops []op) replier {
	return func(results []result) (string, map[string]any, *failure) {
		txn := make([][3]any, len(ops))
		for i, o := range ops {
			value := o.Value
			if o.Do == doRead && results[i].found {
				value = json.RawMessage(results[i].value)
			}
			txn[i] = [3]any{o.Do, o.Key, value}
		}
		return "txn_ok", map[string]any{"txn": txn}, nil
	}
}

// setCanonical stores a JSON value in a field, in canonical form.
func setCanonical(to *json.RawMessage, name string, raw json.RawMessage) error {
	if len(raw) == 0 {
		return fmt.Errorf("%q is missing", name)
	}
	text, err := canonical(raw)
	if err != nil {
		return fmt.Errorf("%q: %w", name, err)
	}
	*to = text
	return nil
}
