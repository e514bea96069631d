package main

import (
	"context"
	"errors"

	"paxos/internal/lab/bench/load"
	"paxos/internal/lab/compare/listload"
	"paxos/internal/lab/compare/replica"
	"paxos/server/listclient"
	"paxos/server/value"
)

// list is a driver with clients of the list servers.
type list struct {
	servers []string
	// clients[0] chooses among all servers; clients[i] only knows server i.
	clients []*listclient.Client
	lists   listload.Generator
}

func openList(_ context.Context, s replica.Spec) (replica.Driver, error) {
	l := &list{servers: s.Clients}
	for i := range len(s.Clients) + 1 {
		servers := s.Clients
		if i > 0 {
			servers = servers[i-1 : i]
		}
		client, err := listclient.New(listclient.Config{Servers: servers})
		if err != nil {
			return nil, errors.Join(err, l.Close())
		}
		l.clients = append(l.clients, client)
	}
	return l, nil
}

func (l *list) Ready(context.Context) bool { return true }

// Run generates load. A Write appends its payload as a JSON string.
func (l *list) Run(ctx context.Context, p load.Phase) (load.Result, error) {
	client := l.clients[p.Server]
	switch {
	case p.Op == load.Retain:
		return load.Result{}, client.SetRetention(ctx, listclient.Retention{MaxBytes: p.MaxBytes})
	case p.Op == load.Post || p.Op.OnList():
		return l.runPlain(ctx, p)
	}
	return load.RunAhead(ctx, p, load.Async[listclient.Pending]{
		Begin: func(payload []byte) (listclient.Pending, error) {
			return client.Begin(ctx, value.Bytes(payload)), nil
		},
		Wait: func(ctx context.Context, v listclient.Pending) error {
			_, err := v.Wait(ctx)
			return err
		},
	})
}

// runPlain generates load with plain HTTP requests.
func (l *list) runPlain(ctx context.Context, p load.Phase) (result load.Result, err error) {
	s := &listServer{address: l.servers[p.Server-1], client: l.clients[p.Server]}
	if p.Op == load.Post {
		result, err = s.postMany(ctx, p)
	} else {
		result, err = l.lists.Run(ctx, p, s)
	}
	result.Refused = s.refused.Load()
	return result, err
}

func (l *list) Close() error {
	var errs []error
	for _, client := range l.clients {
		errs = append(errs, client.Close())
	}
	return errors.Join(errs...)
}

func main() {
	replica.Main(map[string]replica.Open{"roles-client": openRoles, "list-client": openList})
}
