package servers

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"sync"
	"time"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/sys/config"
	"paxos/internal/sys/platform"
	"paxos/server/listclient"
)

// clusterStatus queries all servers concurrently: first those in the file, then members that are not in it.
func clusterStatus(ctx context.Context, s cli.ListServers) ClusterView {
	var v ClusterView
	for _, server := range s.All {
		v.Servers = append(v.Servers, ServerView{ID: server.ID, Address: server.Address()})
	}
	queryAll(ctx, s, v.Servers)
	named := len(v.Servers)
	for _, m := range v.members() {
		if !slices.ContainsFunc(v.Servers, func(s ServerView) bool { return s.is(m) }) {
			v.Servers = append(v.Servers, ServerView{ID: m.ID, Address: m.Address})
		}
	}
	queryAll(ctx, s, v.Servers[named:])
	v.fillMissingIDs()
	v.mergeVersions()
	if v.Error = differentLists(ctx, s, v.Servers); v.Error == "" {
		v.Leader = v.leader()
		_, _, v.MayFail = v.redundancy()
	}
	return v
}

// is reports whether a server was queried at a member's address, or has answered as that member under another name, such as localhost.
func (s *ServerView) is(m listclient.Member) bool {
	return config.SameAddress(s.Address, m.Address) || s.Status != nil && s.ID == m.ID && config.SameAddress(s.Status.Address, m.Address)
}

func queryAll(ctx context.Context, s cli.ListServers, views []ServerView) {
	var asked sync.WaitGroup
	for i := range views {
		asked.Go(func() { queryStatus(ctx, s, &views[i]) })
	}
	asked.Wait()
}

// clientOf returns a client of one server. It does not retry, because a server that is
// silent now must be shown as silent. The transport may be nil.
func clientOf(s cli.ListServers, address string, transport http.RoundTripper) (*listclient.Client, error) {
	return listclient.New(listclient.Config{
		Servers: []string{address}, Token: s.Token, TLS: s.TLS, Transport: transport, Dial: platform.Dialer(s.Platform),
		Timeout: s.Timeout, DialTimeout: s.Timeout, GiveUp: time.Nanosecond,
	})
}

// queryStatus queries a server once.
func queryStatus(ctx context.Context, s cli.ListServers, v *ServerView) {
	c, err := clientOf(s, v.Address, recordIDs(s, &v.ids))
	if err != nil {
		v.fail(err)
		return
	}
	defer c.Close()
	s.Platform.AwaitName(ctx, v.Address)
	status, err := c.Status(ctx, "")
	if err != nil {
		v.fail(err)
		return
	}
	v.ID, v.Status = status.ID, &status
}

// fail records why a server has no status.
func (s *ServerView) fail(err error) {
	s.Error = plainReason(err)
	s.cause = err
	s.silent = noAnswer(err)
}

// noAnswer reports whether a server could not be reached or did not answer. A server that
// rejects a token or a certificate did answer.
func noAnswer(err error) bool {
	if network, ok := errors.AsType[*net.OpError](err); ok {
		return network.Op != "remote error" // crypto/tls uses this Op for an alert from the peer
	}
	return errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

// plainReason returns an error without the address, which has its own column.
func plainReason(err error) string {
	var network *net.OpError
	var answered *listclient.Error
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded), errors.Is(err, context.DeadlineExceeded):
		return "timed out"
	case outOfDate(err) != "":
		return outOfDate(err)
	case errors.As(err, &network):
		return network.Err.Error()
	case errors.As(err, &answered):
		answered.Server = ""
		return answered.Error()
	}
	return err.Error()
}
