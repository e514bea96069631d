package main

import (
	"context"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"paxos/internal/lab/compare/listload"
)

// listServer is a listload.Server. An index is a sequence number of the stream.
type listServer struct {
	shared jetstream.JetStream
}

func (s listServer) Fill(ctx context.Context, count int, value func(int) []byte) (first uint64, err error) {
	begin := func(number int) (jetstream.PubAckFuture, error) { return s.shared.PublishAsync(stream, value(number)) }
	return listload.FillAhead(count, begin, func(f jetstream.PubAckFuture) (uint64, error) {
		ack, err := acknowledgement(ctx, f)
		if err != nil {
			return 0, err
		}
		return ack.Sequence, nil
	})
}

func (s listServer) NewReader(context.Context) (listload.Reader, error) {
	conn := s.shared.Conn()
	inbox, err := conn.SubscribeSync(conn.NewInbox())
	return reader{conn: conn, inbox: inbox}, err
}

// reader reads with direct gets, over the shared connection. A replica answers
// them from its own store, so they are never linearizable. The requests are
// written here because the client has no call for a batch, or to omit the headers.
type reader struct {
	conn  *nats.Conn
	inbox *nats.Subscription
}

func (r reader) Read(ctx context.Context, q listload.Query, each func([]byte)) error {
	request := fmt.Appendf(nil, `{"seq":%d,"no_hdr":true`, q.From)
	answers := 1
	if q.Count > 1 {
		request = fmt.Appendf(request, `,"batch":%d`, q.Count)
		answers = q.Count + 1 // a status ends the batch
	}
	if err := r.conn.PublishRequest("$JS.API.DIRECT.GET."+stream, r.inbox.Subject, append(request, '}')); err != nil {
		return err
	}
	for range answers {
		m, err := r.inbox.NextMsgWithContext(ctx)
		if err != nil {
			return err
		}
		switch status := m.Header.Get("Status"); status {
		case "":
			each(m.Data)
		case "204":
			return nil
		default:
			return fmt.Errorf("direct get: status %s %s", status, m.Header.Get("Description"))
		}
	}
	return nil
}

func (r reader) Close() error { return r.inbox.Unsubscribe() }

// connect opens another connection to the server.
func (s listServer) connect() (*nats.Conn, error) {
	return nats.Connect(s.shared.Conn().ConnectedUrl(), nats.NoReconnect())
}

func (s listServer) NewWriter(context.Context) (listload.Writer, error) {
	conn, err := s.connect()
	if err != nil {
		return nil, err
	}
	js, err := jetstream.New(conn)
	if err != nil {
		conn.Close()
		return nil, err
	}
	return writer{js: js}, nil
}

// writer publishes, and waits for each acknowledgement.
type writer struct {
	js jetstream.JetStream
}

func (w writer) Append(ctx context.Context, value []byte) error {
	_, err := w.js.Publish(ctx, stream, value)
	return err
}

func (w writer) Close() error {
	w.js.Conn().Close()
	return nil
}

// Watch uses an ordered push consumer, as the watches of NATS's key-value store do. It
// is the cheapest kind: it has one replica in memory, and needs no acknowledgements.
func (s listServer) Watch(ctx context.Context, w listload.Watch) error {
	conn, err := s.connect()
	if err != nil {
		return err
	}
	defer conn.Close()
	js, err := conn.JetStream(nats.MaxWait(30 * time.Second)) // a busy server can exceed the default of 5 s to create a consumer
	if err != nil {
		return err
	}
	start := nats.DeliverNew()
	if w.FromStart {
		start = nats.DeliverAll()
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	consumer, err := js.Subscribe(stream, func(m *nats.Msg) {
		if ctx.Err() != nil {
			return
		}
		if err := w.Deliver(m.Data); err != nil {
			fail(err)
		}
	}, nats.BindStream(stream), nats.OrderedConsumer(), start)
	if err != nil {
		return err
	}
	w.Established()
	<-ctx.Done()
	_ = consumer.Unsubscribe() // deletes the consumer; if that fails, the server deletes it once it is idle
	return context.Cause(ctx)
}
