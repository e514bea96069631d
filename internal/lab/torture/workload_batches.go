package torture

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"paxos/internal/lab/history"
)

// maxBatchValues is the size of the largest batch.
const maxBatchValues = 4

// conditionError is the answer 412, with the length that the list had.
type conditionError struct{ length int64 }

func (e conditionError) Error() string {
	return fmt.Sprintf("%s: the length was %d", history.Unmet, e.length)
}

func (e conditionError) Unwrap() error { return errNotDone }

// doBatch runs an atomic append, and records it as one append per value. A condition is also a read of the length.
func (w *serverWorkload) doBatch(ctx context.Context, c *recordingClient, server int) (bool, error) {
	batch := &history.Batch{IfLength: history.Unknown}
	for range 1 + c.random.IntN(maxBatchValues) {
		batch.Values = append(batch.Values, w.values.Add(1))
	}
	if c.random.IntN(2) == 0 {
		batch.IfLength = w.longest.Load()
	}
	// The client's other processes: one for each further value, and one for the read.
	for len(c.others) < maxBatchValues {
		c.others = append(c.others, w.newClient(c.name, c.only, c.random))
	}
	reader, appenders := c.others[0], append([]*recordingClient{c}, c.others[1:len(batch.Values)]...)
	node := w.members[server-1].name
	for i, a := range appenders {
		start := history.Op{F: history.Append, Process: a.process, Value: batch.Values[i], Client: c.name, Node: node}
		if i == 0 {
			start.Batch = batch
		}
		c.recorder.Begin(start)
	}
	if batch.IfLength != history.Unknown {
		c.recorder.InvokeAt(reader.process, history.Read, nil, c.name, node)
	}

	indexes, err := w.askBatch(ctx, server, batch)

	switch failed, ok := errors.AsType[conditionError](err); {
	case ok:
		w.saw(failed.length)
		c.recorder.OK(reader.process, history.Length{Length: failed.length})
	case batch.IfLength != history.Unknown && err == nil:
		c.recorder.OK(reader.process, history.Length{Length: batch.IfLength})
	case batch.IfLength != history.Unknown:
		c.recorder.Fail(reader.process, short(err))
	}
	var forbidden error
	for i, a := range appenders {
		var answer any
		if err == nil {
			answer = w.appended(&listRequest{value: batch.Values[i]}, indexes[i])
		}
		_, forbidden = a.end(true, answer, err)
	}
	return err == nil || errors.As(err, new(conditionError)), forbidden
}

// askBatch sends a batch, and returns the indexes of its values.
func (w *serverWorkload) askBatch(ctx context.Context, server int, batch *history.Batch) ([]int64, error) {
	var values []string
	for _, v := range batch.Values {
		values = append(values, w.encode(v))
	}
	option := `"atomic": true`
	if batch.IfLength != history.Unknown {
		option = fmt.Sprintf(`"if_length": %d`, batch.IfLength)
	}
	body := fmt.Sprintf(`{"values": [%s], %s}`, strings.Join(values, ", "), option)
	answer, err := send(ctx, w.cluster.Client(), http.MethodPost, w.cluster.URL(server, "/v1/list"), body)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK && answer.StatusCode != http.StatusPreconditionFailed {
		return nil, failure(answer)
	}
	var a struct {
		Indexes []int64
		Error   struct{ Length *int64 }
	}
	switch err := json.NewDecoder(answer.Body).Decode(&a); {
	case err != nil:
		return nil, err
	case answer.StatusCode == http.StatusOK && len(a.Indexes) == len(values):
		return a.Indexes, nil
	case a.Error.Length == nil || batch.IfLength == history.Unknown || *a.Error.Length == batch.IfLength:
		return nil, fmt.Errorf("%w: %s with %d indexes, for %d values and %s", errInvalidAnswer, answer.Status, len(a.Indexes), len(values), option)
	}
	return nil, conditionError{length: *a.Error.Length}
}
