package main

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"net/http"
	"sync/atomic"

	"paxos/internal/lab/compare/listload"
	"paxos/internal/sys/httpx"
	"paxos/server/listclient"
	"paxos/server/value"
)

// listServer is a listload.Server. All that it measures are plain HTTP requests.
type listServer struct {
	address string
	client  *listclient.Client // only for Fill
	refused atomic.Uint64      // requests that got 429 or 503, and were repeated
}

func (s *listServer) Fill(ctx context.Context, count int, text func(int) []byte) (first uint64, err error) {
	begin := func(number int) (listclient.Pending, error) {
		v, err := value.Parse(string(text(number)))
		if err != nil {
			return listclient.Pending{}, err
		}
		return s.client.Begin(ctx, v), nil
	}
	return listload.FillAhead(count, begin, func(p listclient.Pending) (uint64, error) {
		position, err := p.Wait(ctx)
		return position.Index, err
	})
}

// connection is a listload.Reader and a listload.Writer.
type connection struct{ *httpx.RawConn }

// connect opens a connection that lasts until ctx ends or Close is called.
func (s *listServer) connect(ctx context.Context) (*connection, error) {
	conn, err := httpx.DialRaw(ctx, s.address)
	if err != nil {
		return nil, err
	}
	conn.Refused = &s.refused
	return &connection{conn}, nil
}

func (s *listServer) NewReader(ctx context.Context) (listload.Reader, error) { return s.connect(ctx) }

func (s *listServer) NewWriter(ctx context.Context) (listload.Writer, error) { return s.connect(ctx) }

func (c *connection) Read(ctx context.Context, q listload.Query, each func([]byte)) error {
	body, err := c.Do(ctx, http.MethodGet, readTarget(q), nil)
	values := listload.ValuesIn(body)
	if q.AnyValues {
		values = bytes.SplitSeq(bytes.TrimSpace(body), []byte("\n"))
	}
	for v := range values {
		each(v)
	}
	return err
}

// readTarget returns the path and the query of a read.
func readTarget(q listload.Query) string {
	target := fmt.Sprintf("/v1/list?from=%d&limit=%d", q.From, q.Count)
	separator := "&"
	switch {
	case q.AnyValues:
		target += "&format=ndjson"
	case q.Count == 1:
		target = fmt.Sprintf("/v1/list/%d", q.From)
		separator = "?"
	}
	if q.Local {
		target += separator + "consistency=local"
	}
	return target
}

func (c *connection) Append(ctx context.Context, value []byte) error {
	_, err := c.Do(ctx, http.MethodPost, "/v1/list", fmt.Appendf(nil, `{"value":%s}`, value))
	return err
}

func (s *listServer) Watch(ctx context.Context, w listload.Watch) error {
	c, err := s.connect(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	target := "/v1/watch"
	if w.FromStart {
		target += "?from=0"
	}
	response, err := c.Send(http.MethodGet, target, nil)
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("GET %s: %s", target, response.Status)
	}
	w.Established()
	events := bufio.NewReaderSize(response.Body, 64<<10)
	for {
		line, err := events.ReadSlice('\n')
		if err != nil {
			return err
		}
		if v, ok := bytes.CutPrefix(line[:len(line)-1], []byte("data: ")); ok {
			if err := w.Deliver(v); err != nil {
				return err
			}
		}
	}
}
