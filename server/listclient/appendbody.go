package listclient

import (
	"math"
	"strconv"

	"paxos/internal/server/jsonscan"
	"paxos/server/value"
)

// appendBody is the body of a request that appends in a session.
type appendBody struct {
	Client   uint64        `json:"client"`
	Seq      uint64        `json:"seq"`
	Values   []value.Value `json:"values"`
	Atomic   bool          `json:"atomic,omitempty"`
	IfLength *uint64       `json:"if_length,omitempty"`
}

// encode returns what encoding/json would, in a new buffer. That package checks
// the values again, which takes longer than the servers need to store them.
func (a appendBody) encode() []byte {
	const around = 128 // bytes of the fields around the values
	size := around
	for _, v := range a.Values {
		size += len(v.String()) + 1
	}
	b := append(make([]byte, 0, size), `{"client":`...)
	b = strconv.AppendUint(b, a.Client, 10)
	b = append(b, `,"seq":`...)
	b = strconv.AppendUint(b, a.Seq, 10)
	b = append(b, `,"values":[`...)
	for i, v := range a.Values {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(b, v.String()...)
	}
	b = append(b, ']')
	if a.Atomic {
		b = append(b, `,"atomic":true`...)
	}
	if a.IfLength != nil {
		b = append(b, `,"if_length":`...)
		b = strconv.AppendUint(b, *a.IfLength, 10)
	}
	return append(b, '}')
}

// appendAnswer is the response to an appendBody.
type appendAnswer struct {
	Indexes  []uint64 `json:"indexes"`
	Instance uint64   `json:"instance"`
}

// parse replaces the answer by the one in body, and reports whether that is well-formed.
func (a *appendAnswer) parse(body []byte) bool {
	*a = appendAnswer{Indexes: a.Indexes[:0]}
	s := jsonscan.Scanner{In: body}
	s.Object(func(name []byte, _ int) {
		switch string(name) {
		case `"indexes"`:
			s.Array(func() { a.Indexes = append(a.Indexes, s.Uint(0, math.MaxUint64)) })
		case `"instance"`:
			a.Instance = s.Uint(0, math.MaxUint64)
		default:
			s.Raw()
		}
	})
	return s.Err == nil
}
