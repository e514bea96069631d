package listclient

import (
	"context"
	"io"
	"net/http"
)

// Backup writes a backup of the list, as created by a server, to out, in constant memory.
// It contains everything that was acknowledged to any client before the call, and
// possibly more. server is one of Config.Servers; if it is empty, any of them may answer.
// If local is true, the server sends what it has applied, without contacting the others.
// Once it has begun, the server may pause for up to Config.GiveUp.
//
// If Backup fails, the output is not a backup. A nil error does
// not prove that the backup is valid: check it with engine.VerifyBackup.
func (c *Client) Backup(ctx context.Context, server string, local bool, out io.Writer) error {
	only, err := c.server(server)
	if err != nil {
		return err
	}
	ctx, cancel := c.within(ctx)
	defer cancel()
	r := &request{method: http.MethodGet, path: "/v1/backup"}
	if local {
		r.path += "?consistency=local"
	}
	l := c.newSender(ctx, only)
	var answer *response
	failed := l.repeat(r, func() (err *Error) {
		answer, err = l.open(r)
		return err
	})
	if failed != nil {
		return failed.with(NotDone)
	}
	defer answer.close()
	answer.patience = max(c.cfg.Timeout, c.cfg.GiveUp) // no other server could continue
	w := &notingWriter{out: out}
	_, err = io.Copy(w, answer)
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return c.interrupted(ctx, NotDone, nil)
	case w.err != nil:
		return &Error{Code: codeCancelled, Message: "write the backup", Outcome: NotDone, Server: l.server.name, Err: err}
	}
	return l.failed(broken(l.server, "read the backup", err)).with(NotDone)
}

// notingWriter records its last error, to distinguish write errors from read errors in io.Copy.
type notingWriter struct {
	out io.Writer
	err error
}

func (w *notingWriter) Write(b []byte) (n int, err error) {
	n, err = w.out.Write(b)
	w.err = err
	return n, err
}
