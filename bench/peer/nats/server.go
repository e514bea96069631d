package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/nats-io/nats-server/v2/server"

	"paxos/bench/replica"
	"paxos/internal/bench/load"
)

func main() {
	replica.Main(map[string]replica.Open{"nats": openServer, "nats-client": openClient})
}

// stream is the name of the stream, and its only subject.
const stream = "list"

// config has the defaults of NATS except for sync_interval: without
// it, a message is acknowledged before it is on any disk.
const config = `
server_name: nats-%d
listen: %q
jetstream { store_dir: %q, sync_interval: always }
cluster { name: bench, listen: %q, routes: ["nats://%s"] }
`

// natsServer is one NATS server.
type natsServer struct {
	server *server.Server
}

func openServer(_ context.Context, s replica.Spec) (replica.Driver, error) {
	path := filepath.Join(s.Dir, "nats.conf")
	text := fmt.Appendf(nil, config, s.ID, s.Clients[s.ID-1], s.Dir, s.Addresses[s.ID-1], strings.Join(s.Addresses, `", "nats://`))
	if err := os.WriteFile(path, text, 0o644); err != nil {
		return nil, err
	}
	options, err := server.ProcessConfigFile(path)
	if err != nil {
		return nil, err
	}
	options.NoSigs = true
	n, err := server.NewServer(options)
	if err != nil {
		return nil, err
	}
	n.ConfigureLogger()
	n.Start()
	return natsServer{server: n}, nil
}

func (n natsServer) Ready(context.Context) bool {
	return n.server.JetStreamIsStreamLeader(server.DEFAULT_GLOBAL_ACCOUNT, stream)
}

func (natsServer) Run(context.Context, load.Phase) (load.Result, error) {
	return load.Result{}, errors.New("a NATS server generates no load")
}

func (n natsServer) Close() error {
	n.server.Shutdown()
	return nil
}
