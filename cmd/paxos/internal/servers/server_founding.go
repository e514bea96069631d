package servers

import (
	"context"
	"io"
	"net"
	"net/http"
	"sync"
	"time"

	members "paxos/internal/discovery"
	"paxos/internal/httpx/connections"
	"paxos/internal/httpx/response"
	"paxos/internal/logger"
	"paxos/internal/sys/platform"
)

// Limits for the requests to a server that waits for its peers.
const (
	waitingConnections = 256
	waitingHeaderBytes = 64 << 10
)

// awaitFounding is the part of --init-all that precedes the start.
func (s *listServer) awaitFounding(ctx context.Context) error {
	o := s.engineOptions()
	founder, err := members.NewFounder(members.Options{Dir: o.Dir, Self: o.Self, Peers: o.Peers, Cluster: o.Cluster, Log: s.log, Dial: s.dialPeer}, s.servers)
	if founder == nil {
		return err
	}
	waiting := *s // its goroutine may outlive the wait
	defer waiting.keepReloading(nil)()
	defer s.serveMeanwhile(s.waitingHandler(founder))()
	s.joinAt, err = founder.Await(ctx)
	s.security = *s.live.now.Load()
	return err
}

func (s *listServer) dialPeer(ctx context.Context, address string) (net.Conn, error) {
	conn, err := platform.Of(s.flags.dataDir).Dial(ctx, s.self.Address(), address)
	if config := s.live.now.Load().peers; err == nil && config != nil {
		return connections.Encrypt(ctx, conn, address, config)
	}
	return conn, err
}

// waitingHandler answers the peers, and sends clients elsewhere.
func (s *listServer) waitingHandler(founder *members.Founder) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		security := s.live.now.Load()
		isPeer := security.tls == nil || connections.VerifyPeer(r.TLS, security.tls) == nil
		reason := founder.Waits()
		switch {
		case isPeer && founder.Answer(w, r):
		case r.URL.Path == "/healthz" && reason != "": // a restart would not help
			_, _ = io.WriteString(w, "ok\n")
		case reason == "" || security.token != "": // the reason names the peers
			response.Refuse(w, http.StatusServiceUnavailable, "unavailable", "this server has no store yet; see its log")
		default:
			response.Refuse(w, http.StatusServiceUnavailable, "unavailable", "this server has no store yet: "+reason)
		}
	}
}

// serveMeanwhile serves on the server's listener until stop is called, which leaves the listener open.
func (s *listServer) serveMeanwhile(handler http.Handler) (stop func()) {
	server := &http.Server{
		Handler: handler, ReadTimeout: members.ListenerTimeout, WriteTimeout: members.ListenerTimeout, MaxHeaderBytes: waitingHeaderBytes,
		ErrorLog: logger.ForHTTP(s.log),
	}
	server.SetKeepAlivesEnabled(false) // so its connections end by themselves
	limit := connections.New(connections.Within(waitingConnections), time.Second)
	limit.Apply(server)
	lent := unclosableListener{s.listener.(timedListener)}
	listener := limit.Listener(s.live.listener(lent))
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(listener) })
	return func() {
		_ = listener.Close()
		serving.Wait()
		_ = lent.SetDeadline(time.Time{})
	}
}
