package server

import (
	"bytes"
	"errors"
	"fmt"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"

	"paxos/internal/core/large"
	"paxos/list"
	"paxos/protocol"
)

// list handles GET /v1/list: a range of the list, or entries by their indexes.
func (x *exchange) list() error {
	q, err := x.query("from", "limit", "at", "consistency", "format", "timeout")
	if err != nil {
		return err
	}
	if q.Has("at") {
		return x.listAt(q)
	}
	from, err := parseFrom(q)
	if err != nil {
		return err
	}
	limit, err := index(q, "limit", 1<<63)
	if err != nil {
		return err
	}
	lines, err := x.wantsNDJSON(q)
	if err != nil {
		return err
	}
	st, err := x.observe(q)
	if err != nil {
		return err
	}
	if !hasIndex(q) {
		from = st.first
	}
	if from < st.first {
		return trimmed(from, st.first)
	}
	x.announceFrom(from)
	to := from
	if from < st.length {
		to += min(limit, st.length-from)
	}
	if lines {
		return x.stream(from, to, style{contentType: typeNDJSON, after: "\n"})
	}
	return x.stream(from, to, arrayStyle(fmt.Sprintf(`{"from": %d, "values": [`, from), ",",
		fmt.Sprintf(`], "next": %d, %s}`+"\n", to, st.fields())))
}

// announceFrom names the index at which a response begins, so that a client notices if a proxy has changed its query.
func (x *exchange) announceFrom(from uint64) {
	x.w.Header()["Paxos-From"] = []string{strconv.FormatUint(from, 10)}
}

// fromFirst is the value of the query parameter from that stands for the first retained index.
const fromFirst = "first"

// hasIndex reports whether the query parameter from is present, and not fromFirst.
func hasIndex(q url.Values) bool { return q.Has("from") && q.Get("from") != fromFirst }

// parseFrom returns the index in the query parameter from, or 0 if there is none.
func parseFrom(q url.Values) (uint64, error) {
	if !hasIndex(q) {
		return 0, nil
	}
	from, err := strconv.ParseUint(q.Get("from"), 10, 64)
	if err != nil {
		return 0, bad("query parameter from must be a non-negative integer or %s, not %.80q", fromFirst, q.Get("from"))
	}
	return from, nil
}

// wantsNDJSON reports whether the response is NDJSON.
func (x *exchange) wantsNDJSON(q url.Values) (bool, error) {
	switch format := q.Get("format"); format {
	case "":
		return prefersNDJSON(x.r.Header["Accept"]), nil
	case "json":
		return false, nil
	case "ndjson":
		return true, nil
	default:
		return false, bad("format must be json or ndjson, not %.80q", format)
	}
}

// qualities returns the quality of each media type in an Accept header, from 0 (not acceptable) to 1.
func qualities(accept []string) map[string]float64 {
	wanted := map[string]float64{}
	for _, part := range strings.Split(strings.Join(accept, ","), ",") {
		mediaType, parameters, _ := mime.ParseMediaType(part)
		quality, err := strconv.ParseFloat(parameters["q"], 64)
		if err != nil {
			quality = 1
		}
		wanted[mediaType] = quality
	}
	return wanted
}

// prefersNDJSON reports whether an Accept header prefers NDJSON: it
// must name the type, with a quality not lower than that of JSON.
func prefersNDJSON(accept []string) bool {
	wanted := qualities(accept)
	lines := wanted[typeNDJSON[0]]
	for _, mediaType := range []string{typeJSON[0], "application/*", "*/*"} { // most specific first
		if json, ok := wanted[mediaType]; ok {
			return lines > 0 && lines >= json
		}
	}
	return lines > 0
}

// listState is the state of the list that a read observes.
type listState struct {
	first   uint64 // index of the first retained value
	length  uint64
	applied protocol.Instance
}

// fields returns the fields at the end of every response to a read.
func (st listState) fields() string {
	return `"length": ` + strconv.FormatUint(st.length, 10) + `, "applied": ` + st.applied.String() +
		`, "first": ` + strconv.FormatUint(st.first, 10)
}

// observe waits until this server may answer a read. It returns the state of the
// list and sets the headers that describe it. A linearizable read waits for the
// barrier. A local one does not wait; a header reports how stale it may be.
func (x *exchange) observe(q url.Values) (st listState, err error) {
	h := x.w.Header()
	switch level := q.Get("consistency"); level {
	case "local":
		h["Paxos-Consistency"] = []string{"local"}
		h["Paxos-Stale-Ms"] = []string{strconv.FormatInt(knownMillis(x.s.engine.Stale()), 10)}
	case "", "linearizable":
		if err := x.barrier(q); err != nil {
			return st, err
		}
		h["Paxos-Consistency"] = []string{"linearizable"}
	default:
		return st, bad("consistency must be linearizable or local, not %.80q", level)
	}
	st.applied = x.s.engine.Applied()
	st.first, st.length = x.observeFirst(), x.view.Values()
	h["Paxos-Applied"] = []string{st.applied.String()}
	h["Paxos-Length"] = []string{strconv.FormatUint(st.length, 10)}
	return st, nil
}

// observeFirst sets x.view, and returns the index of its first retained value, which it also sets as a header.
func (x *exchange) observeFirst() uint64 {
	x.view = x.s.engine.View()
	first := x.view.Front().First
	x.w.Header()["Paxos-First"] = []string{strconv.FormatUint(first, 10)}
	return first
}

// barrier waits until a linearizable read may be answered (rule 12).
func (x *exchange) barrier(q url.Values) error {
	ctx, cancel, err := x.waitContext(q)
	if err != nil {
		return err
	}
	defer cancel()
	x.s.metrics.barriers.Inc()
	return x.s.engine.Barrier(ctx)
}

// length handles GET /v1/list/length.
func (x *exchange) length() error {
	q, err := x.query("consistency", "timeout")
	if err != nil {
		return err
	}
	st, err := x.observe(q)
	if err != nil {
		return err
	}
	x.out = append(append(append(x.out[:0], '{'), st.fields()...), "}\n"...)
	return x.reply()
}

// entry handles GET /v1/list/{index}.
func (x *exchange) entry() error {
	q, err := x.query("consistency", "timeout")
	if err != nil {
		return err
	}
	i, err := parseIndex("an index", x.r.PathValue("index"))
	if err != nil {
		return err
	}
	st, err := x.observe(q)
	if err != nil {
		return err
	}
	if i >= st.length {
		return notFound("no entry %d: the length of the list is %d", i, st.length)
	}
	x.out = append(x.out[:0], `{"index": `...)
	x.out = strconv.AppendUint(x.out, i, 10)
	x.out = append(x.out, `, "value": `...)
	if err := x.appendEntry(i); err != nil {
		return err
	}
	x.out = append(x.out, "}\n"...)
	return x.reply()
}

// appendEntry appends value i to x.out, or sends both. The list must have it.
func (x *exchange) appendEntry(i uint64) (err error) {
	x.out, _, err = x.render(x.out, i, i+1, style{contentType: typeJSON})
	return err
}

// listAt handles GET /v1/list?at=3,7,9.
func (x *exchange) listAt(q url.Values) error {
	if q.Has("from") || q.Has("limit") || q.Has("format") {
		return bad("at cannot be combined with from, limit or format")
	}
	indexes, err := parseIndexes(q.Get("at"))
	if err != nil {
		return err
	}
	st, err := x.observe(q)
	if err != nil {
		return err
	}
	if lowest := slices.Min(indexes); lowest < st.first { // before a part of the response is sent
		return trimmed(lowest, st.first)
	}
	x.out = append(x.out[:0], `{"values": [`...)
	n := 0
	return x.sendPieces(func() (more bool, err error) {
		for end := min(n+indexesPerTurn, len(indexes)); n < end && len(x.out) < pieceBytes; n++ {
			if n > 0 {
				x.out = append(x.out, ',')
			}
			if indexes[n] >= st.length {
				x.out = append(x.out, "null"...)
			} else if err := x.appendEntry(indexes[n]); err != nil {
				return false, err
			}
		}
		if more = n < len(indexes); !more {
			x.out = append(append(append(x.out, "], "...), st.fields()...), "}\n"...)
		}
		if !more || len(x.out) >= pieceBytes {
			err = x.sendAs(typeJSON, x.out)
			x.out = x.out[:0]
		}
		return more, err
	})
}

// indexesPerTurn limits the work of a turn, however short the values are: each index may need a section of its own.
const indexesPerTurn = 16

// maxIndexes is the maximum number of indexes in one request.
const maxIndexes = 1024

func parseIndexes(text string) ([]uint64, error) {
	parts := strings.SplitN(text, ",", maxIndexes+1)
	if len(parts) > maxIndexes {
		return nil, bad("too many indexes in at: the limit is %d", maxIndexes)
	}
	indexes := make([]uint64, len(parts))
	for n, part := range parts {
		i, err := parseIndex("an index in at", part)
		if err != nil {
			return nil, err
		}
		indexes[n] = i
	}
	return indexes, nil
}

// pieceBytes is the approximate size of the pieces in which a response is sent.
const pieceBytes = 64 << 10

// pieces are buffers for parts of responses. The last entry in a buffer may exceed pieceBytes.
var pieces = sync.Pool{New: func() any {
	b := make([]byte, 0, pieceBytes+protocol.MaxPayload+64)
	return &b
}}

// style is the format of entries in a response.
type style struct {
	contentType                []string
	head, between, after, tail string
	event                      bool // each entry is an event whose id is its index
}

func arrayStyle(head, between, tail string) style {
	return style{contentType: typeJSON, head: head, between: between, tail: tail}
}

// sendPieces calls send until the response is complete. All calls but the first one wait for a turn.
func (x *exchange) sendPieces(send func() (more bool, err error)) error {
	more, err := send()
	for more && err == nil {
		x.view = list.View{} // the wait for other readers must not keep it in memory
		<-x.s.replays.join(atOnce).started
		more, err = send()
	}
	return err
}

// stream sends the entries with indexes in [from, to), in pieces.
func (x *exchange) stream(from, to uint64, st style) error {
	if from >= to || x.r.Method == http.MethodHead {
		return x.sendAs(st.contentType, []byte(st.head+st.tail))
	}
	return x.sendPieces(func() (more bool, err error) {
		from, err = x.sendPiece(from, to, st)
		st.head = st.between
		return from < to, err
	})
}

// sendPiece sends the head of a style, the first values with indexes in [from, to), and, after the
// last one, the tail. It returns the index after these values.
func (x *exchange) sendPiece(from, to uint64, st style) (next uint64, err error) {
	buffer := pieces.Get().(*[]byte)
	defer pieces.Put(buffer)
	out, next, err := x.render(append((*buffer)[:0], st.head...), from, to, st)
	if err != nil {
		return next, err
	}
	if next == to {
		out = append(out, st.tail...)
		// A response of unknown length ends with a further write to the connection, which wakes the client again.
		if isFirst := x.code == 0; isFirst {
			x.w.Header()["Content-Length"] = []string{strconv.Itoa(len(out))}
		}
	}
	return next, x.sendAs(st.contentType, out)
}

// render appends values with indexes in [from, to) to out: at least one, and up to the size of a piece.
// It ends after a large value, which it sends together with out. next is the index after the last value.
func (x *exchange) render(out []byte, from, to uint64, st style) (unsent []byte, next uint64, err error) {
	var reference list.Entry
	next, err = x.eachValue(from, to, func(i uint64, e list.Entry) bool {
		if i > from {
			out = append(out, st.between...)
		}
		if st.event {
			out = appendEventStart(out, i)
		}
		if large.IsReference(e.Payload) {
			reference = list.Entry{Index: e.Index, Payload: bytes.Clone(e.Payload)} // does not keep its chunk in memory
			return false
		}
		out = append(append(out, e.Payload...), st.after...)
		return len(out) < pieceBytes
	})
	if reference.Payload != nil {
		err = x.sendLarge(st.contentType, out, next-1, reference)
		out = append(out[:0], st.after...)
	}
	x.s.metrics.reads.Add(float64(next - from))
	return out, next, err
}

// errEnough stops the reading of a View.
var errEnough = errors.New("enough")

// eachValue calls add for the values with indexes in [from, to), in order, until add returns
// false, or those on the disk end. It returns the index after the last value passed. The list must have at least to
// values. Until it returns, it holds a View, and so memory of the list: add must not block.
func (x *exchange) eachValue(from, to uint64, add func(index uint64, entry list.Entry) bool) (next uint64, err error) {
	view := x.view
	if view.Values() < to {
		view = x.s.engine.View()
	}
	// On a busy disk, a read waits for seconds. Each reader would meanwhile keep other new values in memory (rule 8).
	if stored := view.Stored(); from < stored.Values() {
		view = stored
		x.view = stored
		to = min(to, stored.Values())
	}
	next = from
	err = view.Expecting(to-from).ReadValues(from, x.s.chunks, func(index uint64, entry list.Entry) error {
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
	return from, x.s.readFailure(next, err)
}
