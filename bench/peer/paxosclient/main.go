package main

import (
	"context"

	"paxos/bench/replica"
	"paxos/internal/bench/load"
	"paxos/server/listclient"
	"paxos/server/value"
)

// list is a driver with a client of the list servers.
type list struct {
	client *listclient.Client
}

func openList(_ context.Context, s replica.Spec) (replica.Driver, error) {
	client, err := listclient.New(listclient.Config{Servers: s.Clients})
	if err != nil {
		return nil, err
	}
	return &list{client}, nil
}

func (l *list) Ready(ctx context.Context) bool {
	_, err := l.client.Append(ctx, value.Int(0))
	return err == nil
}

// Run appends each payload as a JSON string.
func (l *list) Run(ctx context.Context, p load.Phase) (load.Result, error) {
	return load.RunAhead(ctx, p, load.Async[listclient.Pending]{
		Begin: func(payload []byte) (listclient.Pending, error) {
			return l.client.Begin(ctx, value.Bytes(payload)), nil
		},
		Wait: func(ctx context.Context, v listclient.Pending) error {
			_, err := v.Wait(ctx)
			return err
		},
	})
}

func (l *list) Close() error { return l.client.Close() }

func main() {
	replica.Main(map[string]replica.Open{"roles-client": openRoles, "list-client": openList})
}
