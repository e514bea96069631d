package protocol

import (
	"bytes"
	"encoding/binary"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// referenceParse is the reference model for reading a block.
// It returns all payloads, or false if the block is malformed.
func referenceParse(block []byte) (payloads [][]byte, ok bool) {
	for i := 0; i < len(block); {
		n, shift, w := 0, 0, 0
		for {
			if i == len(block) || w == 3 {
				return nil, false
			}
			n |= int(block[i]&0x7f) << shift
			shift, w, i = shift+7, w+1, i+1
			if block[i-1] < 0x80 {
				break
			}
		}
		if n &^= partBit; w > 1 && block[i-1] == 0 || n > MaxPayload || n > len(block)-i {
			return nil, false
		}
		payloads, i = append(payloads, block[i:i+n]), i+n
	}
	return payloads, true
}

func pack(payloads [][]byte) (block []byte) {
	for _, p := range payloads {
		block = AppendPayload(block, p)
	}
	return block
}

// anyBlock draws a block, which is often well-formed.
var anyBlock = rapid.OneOf(
	rapid.SliceOfN(rapid.Byte(), 0, 12),
	rapid.SliceOfN(rapid.SampledFrom([]byte{0, 1, 2, 0x80, 0x81}), 0, 12),
	rapid.Map(rapid.SliceOfN(anyBytes, 0, 5), pack),
	rapid.Map(rapid.IntRange(MaxPayload-1, MaxPayload+1), func(n int) []byte { return pack([][]byte{make([]byte, n)}) }),
)

func TestRandomRunsAreCheckedLikeTheModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		block := anyBlock.Draw(t, "block")
		r := Run{Session: 1, First: 5, Count: rapid.IntRange(-1, 6).Draw(t, "count"), Block: block}
		payloads, ok := referenceParse(block)
		want := ok && r.Count >= 1 && len(payloads) == r.Count
		if err := r.Check(); (err == nil) != want {
			t.Fatalf("%x as %d payloads: %v, want good: %v", block, r.Count, err, want)
		}
	})
}

func TestSkippingAgreesWithNextPayloadAtEveryLength(t *testing.T) {
	data := make([]byte, MaxPayload+4)
	for length := range 1 << 16 { // all first two bytes, with each mark and without
		for _, third := range []byte{0, 1, partBit >> 14, markBits >> 14} {
			data[0], data[1], data[2], data[3] = byte(length), byte(length>>8), third, FragmentKind
			_, rest, _ := NextPayload(data)
			end := len(data) - len(rest)
			for _, block := range [][]byte{data[:end-1], data[:end], data} {
				_, want, wantErr := NextPayload(block)
				got, marks, err := skipPayloads(block, 1)
				if err != wantErr || len(got) != len(want) || err == nil && marks != firstMarks(block) {
					t.Fatalf("%d bytes from %x on: %d remain, marks %x, %v; want %d, %v", len(block), data[:3], len(got), marks, err, len(want), wantErr)
				}
			}
		}
	}
}

// The lengths 200, 201 and 328 differ in one of their two bytes only.
func TestSkippingStopsWherePayloadsOfOneLengthEnd(t *testing.T) {
	lengths := []int{0, 1, 72, 200, 201, 328}
	for _, first := range lengths {
		for _, other := range lengths {
			alike, last := bytes.Repeat([]byte{1}, first), make([]byte, other)
			whole := AppendPart(pack([][]byte{alike, alike, alike, last, alike}), alike)
			for cut := range len(whole) + 1 {
				want, wantErr := whole[:cut], error(nil)
				for n := 0; n <= 7 && wantErr == nil; n++ {
					if n > 0 {
						_, want, wantErr = NextPayload(want)
					}
					if got, err := SkipPayloads(whole[:cut], n); err != wantErr || len(got) != len(want) {
						t.Fatalf("%d payloads of %d and %d bytes, cut at %d: %d bytes remain, %v; want %d, %v",
							n, first, other, cut, len(got), err, len(want), wantErr)
					}
				}
			}
		}
	}
}

func TestThereIsOneEncodingForEachLength(t *testing.T) {
	for _, block := range [][]byte{{0x80, 0x00}, {0x81, 0x00, 'x'}, {0x80, 0x80, 0x00}, {0x80}} {
		if _, _, err := NextPayload(block); err == nil {
			t.Errorf("%x was accepted", block)
		}
	}
}

func TestSeqsNeitherStartAtZeroNorWrap(t *testing.T) {
	const last = Seq(1<<64 - 1)
	for _, c := range []struct {
		session SessionID
		first   Seq
		count   int
		want    bool
	}{
		{1, 1, 1, true}, {0, 1, 1, false}, {1, 0, 1, false}, {1, last, 1, true}, {1, last, 2, false}, {1, last - 1, 2, true}, {1, last - 1, 3, false},
	} {
		r := Run{Session: c.session, First: c.first, Count: c.count, Block: make([]byte, c.count)}
		if err := r.Check(); (err == nil) != c.want {
			t.Errorf("%+v: %v, want good: %v", r, err, c.want)
		}
	}
}

func TestRandomRunsAreCutLikeTheModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := genRun.Draw(t, "run")
		payloads, _ := referenceParse(r.Block)
		for n := 1; n <= r.Count; n++ {
			want := Run{Session: r.Session, First: r.First, Count: n, Block: pack(payloads[:n])}
			if got := r.Take(n); !reflect.DeepEqual(got, want) || got.Last() != r.First+Seq(n)-1 {
				t.Fatalf("take %d: %+v, want %+v", n, got, want)
			}
		}
		for n := range r.Count {
			want := Run{Session: r.Session, First: r.First + Seq(n), Count: r.Count - n, Block: pack(payloads[n:])}
			if got := r.Drop(n); !reflect.DeepEqual(got, want) || got.Last() != r.Last() {
				t.Fatalf("drop %d: %+v, want %+v", n, got, want)
			}
		}
	})
}

func TestCutsBeyondARunPanic(t *testing.T) {
	r := Run{Session: 1, First: 1, Count: 2, Block: []byte{0, 0}}
	for name, f := range map[string]func(){
		"drop all": func() { r.Drop(2) }, "drop more": func() { r.Drop(3) },
		"take none": func() { r.Take(0) }, "take more": func() { r.Take(3) },
	} {
		func() {
			defer func() {
				if recover() == nil {
					t.Errorf("%s: no panic", name)
				}
			}()
			f()
		}()
	}
}

func TestPayloadSizeIsWhatAppendPayloadAdds(t *testing.T) {
	for _, n := range []int{0, 1, 127, 128, 16383, MaxPayload} {
		if got, want := PayloadSize(n), len(AppendPayload(nil, make([]byte, n))); got != want {
			t.Errorf("%d bytes: size %d, want %d", n, got, want)
		}
	}
}

func TestAPartIsMarkedInItsBlock(t *testing.T) {
	for _, n := range []int{0, 1, 127, 128, MaxPayload} {
		part := bytes.Repeat([]byte{'p'}, n)
		block := AppendPart(AppendPayload(nil, []byte("before")), part)
		if StartsWithPart(block) || StartsWithPart(nil) {
			t.Error("a payload counts as a part")
		}
		_, rest, err := NextPayload(block)
		if err != nil || !StartsWithPart(rest) || len(rest) != PartSize(n) {
			t.Fatalf("part of %d bytes: %v, takes %d bytes, want %d", n, err, len(rest), PartSize(n))
		}
		if got, rest, err := NextPayload(rest); err != nil || !bytes.Equal(got, part) || len(rest) != 0 {
			t.Errorf("part of %d bytes: read %d, %v", n, len(got), err)
		}
		// What keeps earlier versions from applying it: they compare this length with the limit.
		if length, _ := binary.Uvarint(rest); length <= MaxPayload {
			t.Errorf("part of %d bytes: earlier versions would take it for a command", n)
		}
	}
	if _, _, err := NextPayload(AppendPart(nil, make([]byte, MaxPayload+1))); err == nil {
		t.Error("a part that is too long was accepted")
	}
}

func TestAValueWithAPartIsRecognised(t *testing.T) {
	run := func(block []byte, count int) Run { return Run{Session: 1, First: 1, Count: count, Block: block} }
	plain := Value{}.AppendOpen(Nonce{1}).AppendRun(run(AppendPayload(nil, make([]byte, 300)), 1))
	with := plain.AppendRun(run(AppendPart(AppendPayload(nil, []byte("x")), []byte("part")), 2))
	if plain.marks() != 0 || with.marks() == 0 || (Value{9}).marks() != 0 {
		t.Errorf("the marks are %x, %x, %x; want only the second value to have one", plain.marks(), with.marks(), (Value{9}).marks())
	}
}

func TestRandomValuesGiveTheirItemsBack(t *testing.T) {
	genItem := rapid.Custom(func(t *rapid.T) Item {
		if rapid.Bool().Draw(t, "open") {
			return Item{Open: true, Nonce: genNonce.Draw(t, "nonce")}
		}
		return Item{Run: genRun.Draw(t, "run")}
	})
	rapid.Check(t, func(t *rapid.T) {
		var v Value
		items := rapid.SliceOfN(genItem, 0, 6).Draw(t, "items")
		for _, item := range items {
			before := len(v)
			if v = appendItem(v, item); len(v)-before > ItemOverhead+len(item.Run.Block) && !item.Open {
				t.Fatalf("item of %d bytes takes %d", len(item.Run.Block), len(v)-before)
			}
		}
		if got, err := itemsOf(v); err != nil || !slices.EqualFunc(got, items, func(a, b Item) bool { return reflect.DeepEqual(a, b) }) || v.check() != nil {
			t.Fatalf("items %+v (%v), want %+v", got, err, items)
		}
	})
}

func appendItem(v Value, item Item) Value {
	if item.Change != nil {
		return v.AppendChange(item.Change)
	}
	if item.Open {
		return v.AppendOpen(item.Nonce)
	}
	if item.Retain != nil {
		return v.AppendRetain(item.Retain)
	}
	return v.AppendRun(item.Run)
}

func itemsOf(v Value) (items []Item, err error) {
	for len(v) > 0 {
		var item Item
		if item, v, err = v.Next(); err != nil {
			return items, err
		}
		items = append(items, item)
	}
	return items, nil
}

func TestValuesThatMakeNoSense(t *testing.T) {
	good := Value{}.AppendOpen(Nonce{1}).AppendRun(Run{Session: 1, First: 1, Count: 2, Block: []byte{1, 'x', 0}})
	ends := map[int]bool{0: true, 17: true, len(good): true} // where items end
	for n := range len(good) + 1 {
		if err := good[:n].check(); (err == nil) != ends[n] {
			t.Errorf("%d of %d bytes: %v, want good: %v", n, len(good), err, ends[n])
		}
	}
	for name, v := range map[string]Value{
		"kind 0":              {0},
		"unknown kind":        {3},
		"garbage behind":      append(bytes.Clone(good), 7),
		"more than the limit": bigValue(MaxValue + 1),
	} {
		if v.check() == nil {
			t.Errorf("%s was accepted", name)
		}
	}
	if v := bigValue(MaxValue); len(v) != MaxValue || v.check() != nil {
		t.Errorf("the longest value: %d bytes, %v", len(v), v.check())
	}
}

// A version that reads format 3 would count a fragment as a value of the list.
func TestVersionsThatKnowOnlyPartsRefuseFragments(t *testing.T) {
	block := AppendPart(nil, []byte{FragmentKind, 'x'})
	if length, _ := binary.Uvarint(block); !StartsWithFragment(block) || length&^partBit <= MaxPayload {
		t.Errorf("a fragment has the length %#x", length)
	}
	vote := Vote{Value: valueWithPart([]byte{FragmentKind})}
	if typ := (&Voted{vote}).Type(); typ <= RecordVotedPart {
		t.Errorf("its vote is a record of type %d", typ)
	}
	if marks := (&Promise{Votes: []Vote{vote}}).marks(); marks != 1<<20|1<<21 {
		t.Errorf("its promise has the marks %#x", marks)
	}
	if _, _, err := NextPayload(binary.AppendUvarint(nil, fragmentBit)); err == nil {
		t.Error("a fragment that is not a part was accepted")
	}
}
