package listclient

import (
	"context"
	"fmt"
	"net/http"
)

// Retention is a policy that limits what the list retains. A value is trimmed as soon as one
// limit requires that. A zero field sets no limit. docs/servers/retention.md describes each limit.
type Retention struct {
	MaxBytes      uint64 `json:"max_bytes"`
	MaxEntries    uint64 `json:"max_entries"`
	MaxAgeSeconds uint64 `json:"max_age_seconds"`
}

// retentionAnswer is the response of /v1/retention. That of /v1/trim has only First.
type retentionAnswer struct {
	Retention
	First uint64 `json:"first"`
}

// Trim drops the values below an index from all servers, and returns the index of the first
// retained value. The other values keep their indexes. Trim works while appends fail with
// ErrNoSpace, and is retried like a read, because repeating it has no effect. The error is
// of class ErrConflict if before exceeds the length, or if it is the first trim or policy, and a member does not permit that.
func (c *Client) Trim(ctx context.Context, before uint64) (first uint64, err error) {
	r := &request{method: http.MethodPost, path: "/v1/trim", body: fmt.Appendf(nil, `{"before": %d}`, before)}
	body, failed := c.exchange(ctx, nil, r)
	if failed != nil {
		return 0, failed
	}
	answer, err := decode[retentionAnswer](body, Done)
	return answer.First, err
}

// Retention returns the policy and the index of the first retained value. The read is linearizable.
func (c *Client) Retention(ctx context.Context) (policy Retention, first uint64, err error) {
	answer, err := get[retentionAnswer](ctx, c, nil, &request{method: http.MethodGet, path: "/v1/retention"})
	return answer.Retention, answer.First, err
}

// SetRetention replaces the whole policy. The zero policy keeps everything from then on. The call is not retried
// if its outcome is unknown, because it could undo a later change. The error is of class ErrConflict
// if it is the first trim or policy, and a member does not permit that.
func (c *Client) SetRetention(ctx context.Context, policy Retention) error {
	_, err := change[retentionAnswer](ctx, c, "/v1/retention", map[string]any{
		"max_bytes": policy.MaxBytes, "max_entries": policy.MaxEntries, "max_age_seconds": policy.MaxAgeSeconds,
	})
	return err
}
