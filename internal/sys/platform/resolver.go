package platform

import (
	"context"
	"maps"
	"net"
	"sync"
	"time"
)

const (
	// lateAfter is how long a caller waits for its own lookup before it takes an earlier answer.
	lateAfter = 100 * time.Millisecond
	// keepLate is how long a late answer is used, from its query on. Name servers usually cache as long.
	keepLate = 30 * time.Second
)

// LookupFunc returns the IP addresses of a host, which the caller must not modify.
type LookupFunc func(ctx context.Context, host string) ([]string, error)

// LookupHost is the LookupFunc of the operating system.
func LookupHost(ctx context.Context, host string) ([]string, error) {
	return net.DefaultResolver.LookupHost(ctx, host)
}

// Resolver looks up host names for callers that cannot wait long, but try again.
//
// If the first of two name servers is silent, each lookup takes 5 s. An attempt to connect has less
// time, so that it soon leaves a dead host, whose name may hang, too. So a lookup continues after its attempt
// has ended, and its answer serves the next attempts. No addresses are kept while the name servers are quick.
type Resolver struct {
	lifetime context.Context
	lookup   LookupFunc

	mu   sync.Mutex
	late map[string]answer // to the latest query for each host; a quick one has no addresses
}

type answer struct {
	addresses []string
	err       error
	asked     time.Time
}

// NewResolver returns a resolver whose lookups end with lifetime, or at the timeout of lookup itself.
func NewResolver(lifetime context.Context, lookup LookupFunc) *Resolver {
	return &Resolver{lifetime: lifetime, lookup: lookup, late: map[string]answer{}}
}

// Lookup is a LookupFunc. Each call asks anew, because the name may have changed, or an earlier query may be lost.
func (r *Resolver) Lookup(ctx context.Context, host string) ([]string, error) {
	if host == "" || net.ParseIP(host) != nil {
		return []string{host}, nil
	}
	own := make(chan answer, 1)
	go func() { own <- r.ask(host) }()
	for {
		select {
		case a := <-own:
			return a.addresses, a.err
		case <-time.After(lateAfter):
			if addresses := r.kept(host); addresses != nil {
				return addresses, nil
			}
		case <-ctx.Done():
			return nil, &net.DNSError{Name: host, Err: "no answer from the name servers", UnwrapErr: ctx.Err(), IsTimeout: true}
		}
	}
}

// ask looks up a host. Its answer outdates that of an earlier query, even if the name is gone.
func (r *Resolver) ask(host string) answer {
	a := answer{asked: time.Now()}
	a.addresses, a.err = r.lookup(r.lifetime, host)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.dropExpired()
	switch {
	case a.asked.Before(r.late[host].asked): // a later query has overtaken this one
	case time.Since(a.asked) < lateAfter:
		r.late[host] = answer{asked: a.asked}
	default:
		r.late[host] = a
	}
	return a
}

// dropExpired drops the answers that are older than keepLate. The caller holds mu.
func (r *Resolver) dropExpired() {
	maps.DeleteFunc(r.late, func(_ string, a answer) bool { return time.Since(a.asked) > keepLate })
}

// kept returns the addresses in the late answer for a host, or nil.
func (r *Resolver) kept(host string) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.dropExpired()
	return r.late[host].addresses
}
