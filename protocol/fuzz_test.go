package protocol

import (
	"bytes"
	"reflect"
	"testing"
)

// FuzzDecodeMessage also adds a correct checksum to its input, to get past the check.
func FuzzDecodeMessage(f *testing.F) {
	for _, m := range examples() {
		f.Add(withoutChecksum(m))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		_, _, _ = DecodeMessage(testCluster, data)
		b := withChecksum(bytes.Clone(data))
		checkOneEncoding(t, b)
		from, m, err := DecodeMessage(testCluster, b)
		if err != nil {
			return
		}
		_, again, err := DecodeMessage(testCluster, AppendMessage(nil, testCluster, from, m))
		if err != nil || !reflect.DeepEqual(m, again) {
			t.Fatalf("%+v was decoded as %+v: %v", m, again, err)
		}
	})
}

func FuzzDecodeRecord(f *testing.F) {
	for _, rec := range exampleRecords() {
		f.Add(byte(rec.Type()), rec.AppendTo(nil))
	}
	f.Fuzz(func(t *testing.T, typ byte, body []byte) {
		rec, err := DecodeRecord(RecordType(typ), body)
		if err != nil {
			return
		}
		if again := rec.AppendTo(nil); !bytes.Equal(again, body) || rec.Type() != RecordType(typ) {
			t.Fatalf("%+v was decoded from %x, and encodes to %x", rec, body, again)
		}
	})
}

func FuzzValue(f *testing.F) {
	for _, m := range examples() {
		if accept, ok := m.(*Accept); ok {
			f.Add([]byte(accept.Value))
		}
	}
	f.Add([]byte(Value{}.AppendOpen(Nonce{1}).AppendRun(Run{Session: 1, First: 1, Count: 2, Block: []byte{1, 'x', 0}})))
	f.Add([]byte(Value{}.AppendChange(&Change{Epoch: 1, Settle: true}).AppendChange(&Change{
		Voters: []Member{{ID: 1, Address: "one"}, {ID: 3}}, Learners: []Member{{ID: 4, Address: "four", Kind: KindLearner}}, Next: 5})))
	f.Add([]byte(Value{}.AppendRetain(&Retain{Epoch: 1, Policy: &Retention{MaxEntries: 3}})))
	f.Fuzz(func(t *testing.T, data []byte) {
		items, err := itemsOf(data)
		if checked := Value(data).check(); (checked == nil) != (err == nil && len(data) <= MaxValue) {
			t.Fatalf("Check returned %v, the walk %v", checked, err)
		}
		var again Value
		for _, item := range items {
			again = appendItem(again, item)
		}
		if !bytes.HasPrefix(data, again) || err == nil && len(again) != len(data) {
			t.Fatalf("%x has items that encode to %x", data, again)
		}
	})
}

// FuzzDecodeMembers checks that a decoded list of members is encoded to the same bytes.
func FuzzDecodeMembers(f *testing.F) {
	f.Add([]byte{0})
	f.Add(AppendMembers(nil, []Member{{ID: 1, Address: "127.0.0.1:5000"}, {ID: 2}, {ID: 9, Address: "[::1]:1", Kind: KindWitness}}))
	f.Add(append(AppendMembers(nil, []Member{{ID: 1, Address: "one"}}), "what follows"...))
	f.Add([]byte{63})
	f.Add([]byte{0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 1})
	f.Fuzz(func(t *testing.T, data []byte) {
		list, rest, err := DecodeMembers(data)
		if err != nil {
			return
		}
		if again := append(AppendMembers(nil, list), rest...); len(list) > MaxAcceptors || !bytes.Equal(again, data) {
			t.Fatalf("%x is read as %v and %x, which is written %x", data, list, rest, again)
		}
	})
}

// FuzzRun checks that a valid run has exactly the payloads
// that it declares, and that its last command is a valid run.
func FuzzRun(f *testing.F) {
	f.Add(uint64(7), uint64(1), 2, []byte{1, 'x', 0})
	f.Add(uint64(7), uint64(1)<<63, 1, AppendPayload(nil, make([]byte, 300)))
	f.Add(uint64(0), uint64(0), 0, []byte{})
	f.Add(uint64(1), ^uint64(0), 3, []byte{0, 0, 0})
	f.Add(uint64(1), uint64(1), 1, []byte{0x80, 0})
	f.Fuzz(func(t *testing.T, session, first uint64, count int, block []byte) {
		r := Run{Session: SessionID(session), First: Seq(first), Count: count, Block: block}
		if r.Check() != nil {
			return
		}
		seq, rest := r.First, block
		for len(rest) > 0 {
			payload, more, err := NextPayload(rest)
			if err != nil || len(payload) > MaxPayload {
				t.Fatalf("%+v: payload of command %d: %d bytes, %v", r, seq, len(payload), err)
			}
			seq, rest = seq+1, more
		}
		if seq != r.Last()+1 || r.Last() < r.First {
			t.Fatalf("%+v: payloads up to %d, last is %d", r, seq-1, r.Last())
		}
		if err := r.Drop(count - 1).Check(); err != nil {
			t.Fatalf("%+v: its last command: %v", r, err)
		}
	})
}
