package listclient

import (
	"context"
	"fmt"
	"iter"
	"regexp"
	"strconv"
	"strings"
)

// Cursor returns the place of an entry that this client has read, as a text that also names the cluster. A consumer
// saves it when it has handled the entry, and continues with WatchAfter or ListAfter, or with a client in another language.
func (c *Client) Cursor(e Entry) string {
	ids := c.boundIDs()
	return strings.TrimSuffix(fmt.Sprintf("%d@%s.%s", e.Index, ids[clusterID], ids[foundingID]), ".")
}

// ListAfter is List from the entry that follows a cursor. If the cursor is from another cluster, as after a restore, the
// error is of class ErrOtherCluster, and the client can still read the list from FromFirst. White space
// around the cursor is ignored. For any other text, also an empty one, the error is of class ErrBadRequest.
func (c *Client) ListAfter(ctx context.Context, cursor string) iter.Seq2[Entry, error] {
	return c.after(ctx, cursor, func(s *stream, l *sender) *Error { return s.list(l, "", nil) })
}

// WatchAfter is Watch from the entry that follows a cursor. It checks the cursor like ListAfter.
func (c *Client) WatchAfter(ctx context.Context, cursor string) iter.Seq2[Entry, error] {
	return c.after(ctx, cursor, (*stream).watch)
}

func (c *Client) after(ctx context.Context, cursor string, attempt func(*stream, *sender) *Error) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		next, ids, err := parseCursor(cursor)
		if err != nil {
			yield(Entry{}, err)
			return
		}
		s := &stream{c: c, next: next, ids: ids, yield: yield}
		s.run(ctx, func(l *sender) *Error { return attempt(s, l) })
	}
}

// cursorSyntax matches INDEX@CLUSTER.FOUNDING. A saved cursor may have fewer ids.
var cursorSyntax = regexp.MustCompile(`^(-1|[0-9]{1,18})@(?:([0-9a-f]{16})(?:\.([0-9a-f]{16}))?)?$`)

// parseCursor returns the index that follows a cursor, and the ids of its list.
func parseCursor(text string) (next uint64, ids listIDs, err *Error) {
	parts := cursorSyntax.FindStringSubmatch(strings.TrimSpace(text))
	if parts == nil {
		return 0, ids, &Error{Code: codeBadRequest, Outcome: NotDone, Message: fmt.Sprintf("%.80q is not a cursor: pass the whole text that Cursor has returned", text)}
	}
	last, _ := strconv.ParseInt(parts[1], 10, 64) // 18 digits always fit
	return uint64(last + 1), listIDs{clusterID: parts[2], foundingID: parts[3]}, nil
}
