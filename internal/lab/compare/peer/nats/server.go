package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"paxos/internal/lab/bench/load"
	"paxos/internal/lab/compare/replica"
)

func main() {
	replica.Main(map[string]replica.Open{"nats": openServer, "nats-client": openClient})
}

// stream is the name of the stream, and its only subject.
const stream = "list"

// config has the defaults of NATS except for sync_interval: without
// it, a message is acknowledged before it is on any disk. Only the system account can remove a server.
const config = `
server_name: %s
listen: %q
jetstream { store_dir: %q, sync_interval: always }
cluster { name: bench, listen: %q, routes: ["nats://%s"] }
accounts { $SYS { users: [{user: admin, password: admin}] } }
`

// natsServer is one NATS server.
type natsServer struct {
	server *server.Server
}

func serverName(id int) string { return fmt.Sprintf("nats-%d", id) }

func openServer(_ context.Context, s replica.Spec) (replica.Driver, error) {
	path := filepath.Join(s.Dir, "nats.conf")
	name := serverName(s.ID)
	if s.Replacement {
		name += "-new" // a name that was removed cannot join again for minutes
	}
	text := fmt.Appendf(nil, config, name, s.Clients[s.ID-1], s.Dir, s.Addresses[s.ID-1], strings.Join(s.Addresses, `", "nats://`))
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

// Replace does what `nats server cluster peer-remove` does. The stream gets a new replica when another server joins.
func (n natsServer) Replace(ctx context.Context, lost int) error {
	conn, err := nats.Connect(n.server.ClientURL(), nats.UserInfo("admin", "admin"))
	if err != nil {
		return err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, time.Second) // there is no answer during an election
	defer cancel()
	answer, err := conn.RequestWithContext(ctx, server.JSApiRemoveServer, fmt.Appendf(nil, `{"peer":%q}`, serverName(lost)))
	if err != nil {
		return err
	}
	var response server.JSApiMetaServerRemoveResponse
	if err := json.Unmarshal(answer.Data, &response); err != nil {
		return err
	}
	if err := response.ToError(); !server.IsNatsErr(err, server.JSClusterServerNotMemberErr) {
		return err
	}
	return nil // an earlier attempt has removed it
}

// Progress returns the number of messages in this server's store.
func (n natsServer) Progress() (uint64, error) {
	info, err := n.server.Jsz(nil)
	if err != nil {
		return 0, err
	}
	return info.Messages, nil
}

func (n natsServer) Close() error {
	n.server.Shutdown()
	return nil
}
