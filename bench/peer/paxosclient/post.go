package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"time"

	"paxos/internal/bench/load"
)

// post appends load.PostValues values with each HTTP request, without a session, as curl would.
func post(ctx context.Context, p load.Phase, server string) (load.Result, error) {
	values := make([][]byte, load.PostValues)
	for i := range values {
		values[i] = load.Payload(0, uint64(i), p.Bytes)
	}
	body := fmt.Appendf(nil, `{"values":["%s"]}`, bytes.Join(values, []byte(`","`)))
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: p.InFlight}}
	defer client.CloseIdleConnections()
	var refused atomic.Uint64
	result, err := load.Run(ctx, p, func(ctx context.Context, _ int, _ []byte) error {
		for { // until ctx ends, at the latest
			request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+server+"/v1/list", bytes.NewReader(body))
			if err != nil {
				return err
			}
			response, err := client.Do(request)
			if err != nil {
				return err
			}
			text, err := io.ReadAll(response.Body)
			response.Body.Close()
			switch response.StatusCode {
			case http.StatusOK:
				return err
			case http.StatusTooManyRequests, http.StatusServiceUnavailable:
				refused.Add(1)
				time.Sleep(10 * time.Millisecond)
			default:
				return fmt.Errorf("post to %s: %s: %s", server, response.Status, text)
			}
		}
	})
	result.Refused = refused.Load()
	return result, err
}
