package main

import (
	"bytes"
	"context"
	"fmt"
	"net/http"

	"paxos/internal/lab/bench/load"
)

// postMany appends load.PostValues values with each HTTP request, without a session, as curl would.
func (s *listServer) postMany(ctx context.Context, p load.Phase) (result load.Result, err error) {
	values := make([][]byte, load.PostValues)
	for i := range values {
		values[i] = load.Payload(0, uint64(i), p.Bytes)
	}
	body := fmt.Appendf(nil, `{"values":["%s"]}`, bytes.Join(values, []byte(`","`)))
	ctx, closeAll := context.WithTimeout(ctx, p.Limit())
	defer closeAll()
	connections := make([]*connection, p.InFlight)
	for i := range connections {
		if connections[i], err = s.connect(ctx); err != nil {
			return result, err
		}
	}
	return load.Run(ctx, p, func(ctx context.Context, caller int, _ []byte) error {
		_, err := connections[caller].Do(ctx, http.MethodPost, "/v1/list", body)
		return err
	})
}
