package torture

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"

	"paxos/internal/lab/history"
)

// read parses a successful answer.
func (w *serverWorkload) read(q *listRequest, answer *http.Response) (any, error) {
	switch q.kind {
	case appendOld:
		return w.readState(q, answer)
	case appendOne:
		var a struct{ Index *int64 }
		if err := json.NewDecoder(answer.Body).Decode(&a); err != nil {
			return nil, err
		}
		if a.Index == nil {
			return nil, fmt.Errorf("%w: no index", errInvalidAnswer)
		}
		return w.appended(q, *a.Index), nil
	}
	length, err := strconv.ParseInt(answer.Header.Get("Paxos-Length"), 10, 64)
	if err != nil {
		return nil, fmt.Errorf("%w: no length of the list: %w", errInvalidAnswer, err)
	}
	w.saw(length)
	switch q.kind {
	case readLength:
		return history.Length{Length: length}, nil
	case readEntry:
		return readOne(q, answer, length)
	}
	values, err := readLines(answer)
	if err != nil {
		return nil, err
	}
	if q.kind == readLast {
		return lastOf(values, q.index, length)
	}
	values = w.front.complete(answer, values)
	w.moved.Add(int64(len(values)))
	if int64(len(values)) != length {
		return nil, fmt.Errorf("%w: a list of %d entries that should have %d", errInvalidAnswer, len(values), length)
	}
	if length > maxWritten {
		return history.Whole(values), nil
	}
	return history.List(values), nil
}

// appended returns the history value for an append that was answered with its index only.
func (w *serverWorkload) appended(q *listRequest, index int64) any {
	w.saw(index + 1)
	a := history.Appended{Value: q.value, Index: index}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.acked = append(w.acked, a)
	if w.register {
		return q.value
	}
	return a
}

// readState parses the answer of the old endpoint.
func (w *serverWorkload) readState(q *listRequest, answer *http.Response) (any, error) {
	var a struct{ State []json.RawMessage }
	err := json.NewDecoder(answer.Body).Decode(&a)
	if err != nil {
		return nil, err
	}
	state := make([]int64, len(a.State))
	for i, text := range a.State {
		if state[i], err = decode(string(text)); err != nil {
			return nil, err
		}
	}
	if state = w.front.complete(answer, state); len(a.State) == 0 { // a trim has overtaken the value
		state = state[:slices.Index(state, q.value)+1]
	}
	n := int64(len(state))
	w.saw(n)
	w.moved.Add(n)
	if n > maxWritten {
		return history.AppendedWhole(q.value, state), nil
	}
	return history.Appended{Value: q.value, Index: history.Unknown, State: state}, nil
}

// maxWritten is the length up to which a list is recorded completely. For longer
// lists the history has the length and a hash.
const maxWritten = 1000

func readOne(q *listRequest, answer *http.Response, length int64) (_ any, err error) {
	e := history.Entry{Index: q.index, Found: answer.StatusCode == http.StatusOK, Length: length}
	var a struct{ Value json.RawMessage }
	if err := json.NewDecoder(answer.Body).Decode(&a); err != nil || !e.Found {
		return e, err
	}
	e.Value, err = decode(string(a.Value))
	return e, err
}

// lastOf returns the register's value, given the entries of the list from an
// index on, or nil if the list is empty.
func lastOf(values []int64, from, length int64) (any, error) {
	switch {
	case len(values) > 0:
		return values[len(values)-1], nil
	case length == 0:
		return nil, nil
	}
	return nil, fmt.Errorf("%w: a list of %d entries, of which %d were seen before: that is not linearizable", errInvalidAnswer, length, from+1)
}

// readLines parses one value per line. A truncated answer causes a transfer
// error or a list shorter than the length in the header.
func readLines(answer *http.Response) (values []int64, err error) {
	lines := bufio.NewScanner(answer.Body)
	for lines.Scan() {
		v, err := decode(lines.Text())
		if err != nil {
			return nil, cmp.Or(lines.Err(), err) // a transfer error can cut a line
		}
		values = append(values, v)
	}
	return values, lines.Err()
}

// failure returns the error for an unsuccessful answer.
func failure(answer *http.Response) error {
	var f struct {
		Error struct{ Code, Message, Outcome string }
	}
	text, err := io.ReadAll(io.LimitReader(answer.Body, 10_000))
	if err == nil {
		err = json.Unmarshal(text, &f)
	}
	switch {
	case err != nil:
		return fmt.Errorf("%s: %w", answer.Status, err)
	case f.Error.Outcome == "not_done":
		return fmt.Errorf("%w: %s: %s", errNotDone, answer.Status, f.Error.Message)
	case f.Error.Outcome != "unknown":
		return fmt.Errorf("%w: %s", errInvalidAnswer, text)
	}
	return fmt.Errorf("%s: %s", answer.Status, f.Error.Message)
}
