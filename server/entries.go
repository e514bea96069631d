package server

import (
	"errors"
	"fmt"

	"paxos/list"
	"paxos/node"
)

// entries reads the list, from memory or from chunks.
type entries struct {
	engine Engine
	chunks *list.ChunkCache
}

// errEnough stops the reading of a View.
var errEnough = errors.New("enough")

// each calls add for the values with indexes in [from, to), in order, until add returns
// false. It returns the index after the last value passed. The list must have at least to
// values. Until each returns, it holds a View, and so memory of the list: add must not block.
func (e *entries) each(from, to uint64, add func(index uint64, entry list.Entry) bool) (next uint64, err error) {
	view := e.engine.View()
	err = view.ReadValues(from, e.chunks, func(index uint64, entry list.Entry) error {
		if next = index + 1; !add(index, entry) || next == to {
			return errEnough
		}
		return nil
	})
	switch err {
	case nil:
		panic(fmt.Sprintf("server: list shrank from %d to %d values", to, view.Values()))
	case errEnough:
		return next, nil
	}
	return from, err
}

// toValueIndexes replaces the indexes of entries by those of their values, which clients see.
func (e *entries) toValueIndexes(placed []node.Placed) (err error) {
	view, previous := e.engine.View(), uint64(0)
	for i, p := range placed {
		if i > 0 && p.Index == previous+1 {
			placed[i].Index = placed[i-1].Index + 1
		} else if placed[i].Index, err = view.ValueIndex(p.Index, e.chunks); err != nil {
			return err
		}
		previous = p.Index
	}
	return nil
}
