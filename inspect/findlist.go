package inspect

import (
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"errors"
	"iter"
	"math"
	"regexp"
	"slices"

	"paxos/internal/core/large"
	"paxos/internal/core/notes"
	"paxos/list"
	"paxos/protocol"
)

// listSearch searches the lists of some stores as one list.
type listSearch struct {
	text    []byte
	plain   []byte    // the longest part of text that JSON can escape only with escapedASCII
	folders []*Folder // that keep a list, the longest first
	chunks  map[*Folder]list.ChunkSource
	start   uint64 // the first index in the chunks of the longest list
	first   uint64 // the values below it are trimmed
	err     error  // why something that a store had at first was not searched
}

var (
	plainASCII   = regexp.MustCompile(`[^"\\/\x00-\x1f\x{80}-\x{10ffff}]+`)
	escapedASCII = regexp.MustCompile(`\\u00[2-7]`)
)

func newListSearch(folders []*Folder, text string) *listSearch {
	s := &listSearch{text: []byte(text), chunks: map[*Folder]list.ChunkSource{}}
	for _, part := range plainASCII.FindAll(s.text, -1) {
		if len(part) > len(s.plain) {
			s.plain = part
		}
	}
	for _, f := range folders {
		if state := f.State(); state.keepsList() {
			s.folders = append(s.folders, f)
			s.chunks[f] = large.NewCache(f.storedChunk)
			s.first = max(s.first, state.Known.Front().First)
		}
	}
	slices.SortStableFunc(s.folders, func(a, b *Folder) int { return cmp.Compare(b.State().Known.Length(), a.State().Known.Length()) })
	return s
}

// values iterates over the selected values, by ascending index. It reads each chunk from the first store in which it is intact.
func (s *listSearch) values() iter.Seq[placed] {
	return func(yield func(placed) bool) {
		if len(s.folders) == 0 {
			return
		}
		longest := s.folders[0]
		chunk := longest.State().firstChunk()
		s.start = longest.State().Known.View().ValuesBefore(chunk)
		for _, f := range s.folders {
			chunk = min(chunk, f.State().firstChunk())
		}
		for ; chunk*protocol.ChunkEntries < longest.State().Known.Length() && longest.ctx.Err() == nil; chunk++ {
			for _, p := range s.valuesOfChunk(chunk) {
				if !yield(p) {
					return
				}
			}
		}
	}
}

func (s *listSearch) valuesOfChunk(chunk uint64) (values []placed) {
	end := min((chunk+1)*protocol.ChunkEntries, s.folders[0].State().Known.Length())
	var missed error
	for _, f := range s.folders {
		var err error
		if values, err = f.valuesOfChunk(chunk, s.selects); err != nil {
			missed = cmp.Or(missed, changeOnly(err))
			continue
		}
		if f.State().Known.Length() >= end { // otherwise its list ends within the chunk
			missed = nil
		}
		break
	}
	s.err = cmp.Or(s.err, missed)
	return values
}

// changeOnly returns an error if it is due to a change of a store. Damage is reported as a Finding.
func changeOnly(err error) error {
	if _, trimmed := errors.AsType[*trimmedError](err); trimmed || errors.Is(err, ErrChanged) {
		return err
	}
	return nil
}

// selects accepts the values with the text, and the last entries of large ones, which may have it.
func (s *listSearch) selects(e list.Entry) bool {
	if e.Part && !notes.Is(e) {
		e.Index = math.MaxUint64 // a vote does not record it
		return large.Indexes(e) != nil
	}
	return large.IsReference(e.Payload) || s.contains(e)
}

// contains reports whether an entry has the text: in its bytes, or in a string of JSON that escapes some characters.
func (s *listSearch) contains(e list.Entry) bool {
	payload := e.Payload
	if notes.Is(e) {
		_, payload = notes.Describe(e)
	}
	if bytes.Contains(payload, s.text) {
		return true
	}
	// Decoding takes most of the time, so it is done only where an escape can hide the text.
	if bytes.IndexByte(payload, '\\') < 0 || !bytes.Contains(payload, s.plain) && !escapedASCII.Match(payload) {
		return false
	}
	tokens := jsontext.NewDecoder(bytes.NewBuffer(payload), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	for token, err := tokens.ReadToken(); err == nil; token, err = tokens.ReadToken() {
		if token.Kind() == jsontext.KindString && bytes.Contains([]byte(token.String()), s.text) {
			return true
		}
	}
	return false
}

// whole returns the large value that ends with an entry, if a store has it, or else the entry.
func (s *listSearch) whole(p placed) list.Entry {
	e := p.asEntry()
	var missed error
	for _, f := range s.folders {
		var value []byte
		var err error
		if view := f.State().Known.View(); e.Part {
			value, err = large.Join(view, s.chunks[f], e, large.Reach)
		} else {
			value, err = large.Value(view, s.chunks[f], e)
		}
		if err == nil {
			return list.Entry{Index: e.Index, Payload: value}
		}
		missed = cmp.Or(missed, changeOnly(err))
	}
	s.err = cmp.Or(s.err, missed)
	return e
}

// storedChunk returns a chunk as it is stored.
func (f *Folder) storedChunk(n uint64) (data []byte, err error) {
	err = f.Chunks(n, func(c *Chunk) error {
		if c.Number == n {
			data = bytes.Clone(c.data)
		}
		return errEnough
	})
	if data == nil {
		return nil, cmp.Or(err, errNoChunk)
	}
	return data, nil
}
