package torture

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"strings"

	"paxos/server/listclient"
	"paxos/server/value"
)

// copyRequest is a request to a listCopy.
type copyRequest struct {
	line   string // method and path
	body   string
	header http.Header // the admin token is added, unless it has the key Authorization
	status int         // of the answer
}

// open sends a request, and checks the status. The caller must close the body.
func (c *listCopy) open(ctx context.Context, q copyRequest) (io.ReadCloser, error) {
	method, path, _ := strings.Cut(q.line, " ")
	request, err := http.NewRequestWithContext(ctx, method, "http://"+c.scratch.address+path, strings.NewReader(q.body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+adminToken)
	maps.Copy(request.Header, q.header)
	answer, err := c.http.Do(request)
	if err != nil {
		return nil, err
	}
	if err := expect("the status of "+q.line+" "+q.body, answer.StatusCode, q.status); err != nil {
		return nil, errors.Join(err, answer.Body.Close())
	}
	return answer.Body, nil
}

func (c *listCopy) fetch(ctx context.Context, q copyRequest) ([]byte, error) {
	body, err := c.open(ctx, q)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	return io.ReadAll(body)
}

// readParts reads one place of the list in each way.
func (c *listCopy) readParts(ctx context.Context, r *rand.Rand) error {
	at := pick(r, r.IntN(len(c.values)), len(c.values)-1)
	index := c.first + uint64(at)
	limit := 1 + r.IntN(manyValues)
	for query, want := range map[string][]value.Value{
		fmt.Sprintf("from=%d&limit=%d", index, limit): c.values[at:min(at+limit, len(c.values))],
		fmt.Sprintf("at=%d,%d", index, c.first):       {c.values[at], c.values[0]},
	} {
		var page struct{ Values []value.Value }
		accept := http.Header{"Accept": {"application/x-ndjson;q=0.5, application/json"}}
		text, err := c.fetch(ctx, copyRequest{line: "GET /v1/list?" + query, header: accept, status: http.StatusOK})
		if err == nil {
			err = json.Unmarshal(text, &page)
		}
		if err := errors.Join(err, expectValues(page.Values, want)); err != nil {
			return fmt.Errorf("%s: %w", query, err)
		}
	}
	local := c.client.Local(c.scratch.address)
	v, errGet := c.client.Get(ctx, index)
	entry, _, errLocal := local.Get(ctx, index)
	length, _, errLength := local.Length(ctx)
	_, beyond := c.client.Get(ctx, c.length())
	return errors.Join(errGet, errLocal, errLength,
		expect("the value", v, c.values[at]),
		expect("the local value", entry.Value, c.values[at]),
		expect("the local length", length, c.length()),
		expectError(beyond, listclient.ErrNotFound),
	)
}

// follow begins at the end of the list like a browser's EventSource, and reconnects after an append.
func (c *listCopy) follow(ctx context.Context, r *rand.Rand) error {
	header := http.Header{"Accept": {"text/event-stream"}, "Cache-Control": {"no-cache"}}
	firstField := func(name string) (string, error) {
		body, err := c.open(ctx, copyRequest{line: "GET /v1/watch", header: header, status: http.StatusOK})
		if err != nil {
			return "", err
		}
		defer body.Close()
		for lines := bufio.NewScanner(body); lines.Scan(); {
			if text, ok := strings.CutPrefix(lines.Text(), name+": "); ok {
				return text, nil
			}
		}
		return "", fmt.Errorf("the watch has ended without the field %s", name)
	}
	id, err := firstField("id")
	if err != nil {
		return err
	}
	v := value.Int(r.Int64())
	c.values = append(c.values, v)
	list, err := c.client.AppendOld(ctx, "", v)
	if err != nil {
		return err
	}
	header.Set("Last-Event-ID", id)
	data, err := firstField("data")
	return errors.Join(err, expectValues(list, c.values), expect("the first event", data, v.String()))
}

// monitor compares the status and the metrics with the list. Both may lag.
func (c *listCopy) monitor(ctx context.Context, _ *rand.Rand) error {
	return retry(ctx, func(ctx context.Context) error {
		s, errStatus := c.client.Status(ctx, c.scratch.address)
		metrics, errMetrics := c.fetch(ctx, copyRequest{line: "GET /metrics", status: http.StatusOK})
		_, length, _ := strings.Cut(string(metrics), "\npaxos_list_length ")
		length, _, _ = strings.Cut(length, "\n")
		return errors.Join(errStatus, errMetrics, c.get(ctx, c.scratch, "/healthz", nil),
			expect("the length in the status", s.Length, c.length()),
			expect("the first index in the status", s.First, c.first),
			expect("paxos_list_length", length, fmt.Sprintf("%g", float64(c.length()))),
		)
	})
}

// sendMistakes sends requests that docs/reference/http-api.md refuses. None may change the list.
func (c *listCopy) sendMistakes(ctx context.Context, _ *rand.Rand) error {
	trimAll := fmt.Sprintf(`{"before": %d}`, c.length())
	const one = `{"value": 1}`
	const otherID = "0123456789abcdef"
	for _, q := range []copyRequest{
		{line: "POST /v1/trim", body: trimAll, header: http.Header{"Authorization": {"Bearer " + clientToken}}, status: http.StatusForbidden},
		{line: "POST /v1/trim", body: trimAll, header: http.Header{"Authorization": nil}, status: http.StatusUnauthorized},
		{line: "POST /v1/trim", body: trimAll, header: http.Header{"Paxos-Cluster": {otherID}}, status: http.StatusConflict},
		{line: "POST /v1/trim", body: fmt.Sprintf(`{"before": %d}`, c.length()+1), status: http.StatusConflict},
		{line: "POST /v1/trim", body: `{}`, status: http.StatusBadRequest},
		{line: "POST /v1/trim?dry_run=true", body: trimAll, status: http.StatusBadRequest},
		{line: "POST /v1/retention", body: `{"max_entries": 1, "max_age": 5}`, status: http.StatusBadRequest},
		{line: "POST /v1/members", body: `{"remove": 1}`, status: http.StatusConflict},
		{line: "POST /v1/members", body: `{"replace": 1}`, status: http.StatusBadRequest},
		{line: "POST /v1/members", body: `{"remove": 1, "force": "no"}`, status: http.StatusBadRequest},
		{line: "POST /v1/list", body: one, header: http.Header{"Authorization": {"Bearer outdated"}}, status: http.StatusUnauthorized},
		{line: "POST /v1/list", body: `{"values": [1, 2`, status: http.StatusBadRequest},
		{line: "POST /v1/list", body: `{"value": 1, "values": [2]}`, status: http.StatusBadRequest},
		{line: "POST /v1/list", body: `{"value": 1, "seq": 1}`, status: http.StatusBadRequest},
		{line: "POST /v1/list?timeout=soon", body: one, status: http.StatusBadRequest},
		{line: "POST /v1/lists", body: one, status: http.StatusNotFound},
		{line: "DELETE /v1/list", status: http.StatusMethodNotAllowed},
		{line: "GET /v1/list?from=-1", status: http.StatusBadRequest},
		{line: "GET /v1/list?consistency=weak", status: http.StatusBadRequest},
	} {
		text, err := c.fetch(ctx, q)
		if err != nil {
			return err
		}
		var a struct{ Error struct{ Outcome string } }
		err = json.Unmarshal(text, &a)
		if err := errors.Join(err, expect("the outcome of "+q.line, a.Error.Outcome, "not_done")); err != nil {
			return err
		}
	}
	_, err := c.client.Append(ctx, value.String(strings.Repeat(".", maxValueBytes)))
	return expectError(err, listclient.ErrTooLarge)
}
