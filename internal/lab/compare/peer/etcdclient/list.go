package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"paxos/internal/lab/bench/load"
	"paxos/internal/lab/compare/listload"
	"paxos/internal/lab/compare/peer/etcdput"
)

// listPrefix begins the keys of the list, which a watch follows.
const listPrefix = "list/"

// entryKey returns the key of an entry. The keys sort as the indexes do.
func entryKey(index uint64) string { return fmt.Sprintf("%s%010d", listPrefix, index) }

// listServer is a listload.Server.
type listServer struct {
	shared    []*clientv3.Client
	fillBatch int
	callers   atomic.Uint64 // readers and writers so far
}

// fillAttempts is how often a transaction of a Fill is tried. It can time out while the disk is busy, and is safe to repeat.
const fillAttempts = 5

// fillBatch returns the number of values in a transaction of a Fill. Single puts would take minutes.
func fillBatch(p load.Phase) int {
	if p.Values != "" {
		return 128 // etcd's default limit
	}
	return 10 // large transactions would burden the readers' replay, because a watch sends up to 1,000 revisions at once
}

func (s *listServer) Fill(ctx context.Context, count int, value func(int) []byte) (uint64, error) {
	transactions, filling := errgroup.WithContext(ctx)
	transactions.SetLimit(128)
	for from := 0; from < count && filling.Err() == nil; from += s.fillBatch {
		transactions.Go(func() error {
			var puts []clientv3.Op
			for i := from; i < min(from+s.fillBatch, count); i++ {
				puts = append(puts, clientv3.OpPut(entryKey(uint64(i)), string(value(i))))
			}
			var err error
			for range fillAttempts {
				if _, err = s.shared[0].Txn(filling).Then(puts...).Commit(); err == nil {
					break
				}
			}
			return err
		})
	}
	return 0, cmp.Or(transactions.Wait(), context.Cause(ctx))
}

func (s *listServer) NewReader(context.Context) (listload.Reader, error) {
	return reader{client: s.shared[s.callers.Add(1)%uint64(len(s.shared))]}, nil
}

// reader reads with Range, over a shared connection.
type reader struct {
	client *clientv3.Client
}

func (r reader) Read(ctx context.Context, q listload.Query, each func([]byte)) error {
	var options []clientv3.OpOption
	if q.Count > 1 {
		// With an open range and a limit, etcd would count all later keys.
		options = append(options, clientv3.WithRange(entryKey(q.From+uint64(q.Count))))
	}
	if q.Local {
		options = append(options, clientv3.WithSerializable())
	}
	response, err := r.client.Get(ctx, entryKey(q.From), options...)
	if err != nil {
		return err
	}
	for _, kv := range response.Kvs {
		each(kv.Value)
	}
	return nil
}

func (reader) Close() error { return nil }

// connect returns a client with a connection of its own, which its first request opens.
func (s *listServer) connect() (*clientv3.Client, error) {
	// The clients share a logger, because thousands of loggers would take much memory.
	return clientv3.New(clientv3.Config{Endpoints: s.shared[0].Endpoints(), Logger: s.shared[0].GetLogger()})
}

func (s *listServer) NewWriter(ctx context.Context) (listload.Writer, error) {
	client, err := s.connect()
	if err != nil {
		return nil, err
	}
	w := writer{Client: client, key: fmt.Sprintf("%swriter-%d", listPrefix, s.callers.Add(1))}
	if _, err := client.Get(ctx, w.key, clientv3.WithSerializable()); err != nil {
		return nil, errors.Join(err, client.Close())
	}
	return w, nil
}

// writer overwrites a key of its own, so that the index stays small. A watch gets every revision.
type writer struct {
	*clientv3.Client
	key string
}

func (w writer) Append(ctx context.Context, value []byte) error {
	return etcdput.Put(ctx, w.Client, w.key, value)
}

func (s *listServer) Watch(ctx context.Context, w listload.Watch) error {
	client, err := s.connect()
	if err != nil {
		return err
	}
	defer client.Close()
	options := []clientv3.OpOption{clientv3.WithPrefix(), clientv3.WithCreatedNotify()}
	if w.FromStart {
		options = append(options, clientv3.WithRev(1))
	}
	for response := range client.Watch(ctx, listPrefix, options...) {
		if err := response.Err(); err != nil {
			return err
		}
		if response.Created {
			w.Established()
		}
		for _, event := range response.Events {
			if err := w.Deliver(event.Kv.Value); err != nil {
				return err
			}
		}
	}
	return io.ErrUnexpectedEOF
}
