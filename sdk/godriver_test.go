//go:build integration

package sdk

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"paxos/server/listclient"
	"paxos/server/value"
)

type goDriver struct {
	t        *testing.T
	client   *listclient.Client
	next     func() (listclient.Entry, error, bool) // of the watch
	endWatch func()
}

func startGo(t *testing.T, _ string) driver { return (&goDriver{t: t}).handle }

func (d *goDriver) handle(r request) result {
	ctx, cancel := context.WithTimeout(d.t.Context(), time.Duration(r.Timeout)*time.Millisecond)
	defer cancel()
	switch r.Op {
	case "open":
		d.open(r)
		return result{}
	case "append":
		return d.append(ctx, r)
	case "together":
		return d.together(r)
	case "length":
		return resultOf(d.client.Length(ctx))
	case "trim":
		return resultOf(d.client.Trim(ctx, startOf(r)))
	case "read":
		entries := d.client.List(ctx, startOf(r))
		if r.After != "" {
			entries = d.client.ListAfter(ctx, r.After)
		}
		next, stop := iter.Pull2(entries)
		defer stop()
		return d.take(next, r.Count)
	case "watch":
		d.watch(r)
		return result{}
	case "next":
		return d.take(d.next, r.Count)
	case "interrupt":
		time.AfterFunc(100*time.Millisecond, d.endWatch)
		if e, err, _ := d.next(); !errors.Is(err, context.Canceled) {
			d.t.Errorf("the ended watch returned %v, %v", e, err)
		}
		return result{}
	}
	panic("unknown operation " + r.Op)
}

func (d *goDriver) watch(r request) {
	ctx, cancel := context.WithTimeout(d.t.Context(), 2*patience)
	entries := d.client.Watch(ctx, startOf(r))
	if r.After != "" {
		entries = d.client.WatchAfter(ctx, r.After)
	}
	next, stop := iter.Pull2(entries)
	d.t.Cleanup(func() { cancel(); stop() })
	d.next = next
	d.endWatch = cancel
}

// testHosts has the addresses of the name list.test.
var testHosts atomic.Pointer[[]string]

// The client uses the resolver of its process, which cannot be replaced while tests run.
func init() {
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		near, far := net.Pipe()
		go answerLookup(far)
		return near, nil
	}}
}

// answerLookup answers one query of DNS over TCP. After an error, the lookup fails.
func answerLookup(conn net.Conn) {
	defer conn.Close()
	const lengthBytes = 2
	query := make([]byte, 1<<10)
	n, err := conn.Read(query)
	var m dnsmessage.Message
	if err != nil || m.Unpack(query[lengthBytes:n]) != nil {
		return
	}
	m.Response = true
	m.Authoritative = true
	if q := m.Questions[0]; q.Type == dnsmessage.TypeA && q.Name.String() == "list.test." {
		for _, host := range *testHosts.Load() {
			m.Answers = append(m.Answers, dnsmessage.Resource{
				Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class},
				Body:   &dnsmessage.AResource{A: netip.MustParseAddr(host).As4()},
			})
		}
	}
	if answer, err := m.Pack(); err == nil {
		_, _ = conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(answer))), answer...))
	}
}

func (d *goDriver) open(r request) {
	if r.Hosts != nil {
		testHosts.Store(&r.Hosts)
	}
	cfg := listclient.Config{Servers: r.Servers, Token: r.Token, MaxValue: listclient.MaxValueBytes}
	if r.Authority != "" {
		pem, err := os.ReadFile(r.Authority)
		must(d.t, err)
		cfg.TLS = &tls.Config{RootCAs: x509.NewCertPool()}
		cfg.TLS.RootCAs.AppendCertsFromPEM(pem)
	}
	client, err := listclient.New(cfg)
	must(d.t, err)
	d.t.Cleanup(func() { client.Close() })
	d.client = client
}

func (d *goDriver) append(ctx context.Context, r request) result {
	values := make([]value.Value, len(r.Values))
	for i, text := range r.Values {
		var err error
		if values[i], err = value.Parse(text); err != nil {
			panic(err)
		}
	}
	var got result
	switch {
	case r.IfLength != nil:
		got = resultOf(d.client.AppendIf(ctx, *r.IfLength, values...))
	case r.Atomic:
		got = resultOf(d.client.AppendAtomic(ctx, values...))
	default:
		positions, err := d.client.AppendAll(ctx, values)
		if err != nil {
			return failed(err)
		}
		for _, p := range positions {
			got.Numbers = append(got.Numbers, p.Index)
		}
	}
	for got.Class == "" && len(got.Numbers) < len(values) { // an atomic append returns only the first index
		got.Numbers = append(got.Numbers, got.Numbers[len(got.Numbers)-1]+1)
	}
	return got
}

func (d *goDriver) together(r request) result {
	got := result{Lanes: make([][]result, len(r.Lanes))}
	var running sync.WaitGroup
	for i, lane := range r.Lanes {
		running.Go(func() {
			for _, step := range lane {
				got.Lanes[i] = append(got.Lanes[i], d.handle(step))
			}
		})
	}
	running.Wait()
	return got
}

func startOf(r request) uint64 {
	if r.Start == "first" {
		return listclient.FromFirst
	}
	return uint64(r.Start.(int))
}

// take returns count entries, or all if count is 0.
func (d *goDriver) take(next func() (listclient.Entry, error, bool), count int) (got result) {
	for count == 0 || len(got.Entries) < count {
		e, err, ok := next()
		if err != nil {
			return failed(err)
		}
		if !ok {
			break
		}
		got.Entries = append(got.Entries, fmt.Sprintf("%d=%s", e.Index, e.Value))
		got.Cursor = d.client.Cursor(e)
	}
	return got
}

func resultOf(n uint64, err error) result {
	if err != nil {
		return failed(err)
	}
	return result{Numbers: []uint64{n}}
}

func failed(err error) result {
	e, _ := errors.AsType[*listclient.Error](err)
	got := result{Code: e.Code, Message: e.Error()}
	switch {
	case errors.Is(err, listclient.ErrOtherCluster):
		got.Class = "other cluster"
	case errors.Is(err, listclient.ErrConditionFailed):
		got.Class, got.Numbers = "condition failed", []uint64{e.Length}
	case errors.Is(err, listclient.ErrTrimmed):
		got.Class, got.Numbers = "trimmed", []uint64{e.First}
	case errors.Is(err, listclient.ErrNotDone):
		got.Class = "not done"
	case errors.Is(err, listclient.ErrUnknown):
		got.Class = "unknown"
	}
	return got
}
