package listclient

import (
	"context"
	"errors"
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
// of class ErrConflict if before exceeds the length, or if a member must be upgraded first.
func (c *Client) Trim(ctx context.Context, before uint64) (first uint64, err error) {
	r := &request{method: http.MethodPost, path: "/v1/trim", body: fmt.Appendf(nil, `{"before": %d}`, before)}
	body, failed := c.exchange(ctx, nil, r)
	if failed != nil {
		return 0, explainOldServer(failed)
	}
	answer, err := decode[retentionAnswer](body, Done)
	return answer.First, err
}

// Retention returns the policy and the index of the first retained value. The read is linearizable.
func (c *Client) Retention(ctx context.Context) (policy Retention, first uint64, err error) {
	answer, err := get[retentionAnswer](ctx, c, nil, &request{method: http.MethodGet, path: "/v1/retention"})
	return answer.Retention, answer.First, explainOldServer(err)
}

// SetRetention replaces the whole policy. The zero policy keeps everything from then on. The call is not retried
// if its outcome is unknown, because it could undo a later change. The error is of class ErrConflict
// if a member must be upgraded first.
func (c *Client) SetRetention(ctx context.Context, policy Retention) error {
	_, err := change[retentionAnswer](ctx, c, "/v1/retention", map[string]any{
		"max_bytes": policy.MaxBytes, "max_entries": policy.MaxEntries, "max_age_seconds": policy.MaxAgeSeconds,
	})
	return explainOldServer(err)
}

// explainOldServer turns the error of a server that lacks the endpoint into the one that its upgraded peers return.
func explainOldServer(err error) error {
	if e, ok := errors.AsType[*Error](err); ok && e.Code == codeNotFound {
		return &Error{Code: codeConflict, Outcome: e.Outcome, Server: e.Server, Message: "its release cannot trim the list; upgrade all servers"}
	}
	return err
}
