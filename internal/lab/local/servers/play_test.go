package servers

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/net/ipv4"
)

// TestMain turns the test binary into a fake server if its first argument is "server".
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "server" {
		os.Exit(play(os.Args[2:]))
	}
	// With -race, each child would need an additional second to exit.
	os.Setenv("GORACE", "atexit_sleep_ms=0 "+os.Getenv("GORACE"))
	os.Exit(m.Run())
}

// played has the flags of a fake server.
type played struct {
	cluster, node, name, dir string
	port                     int
	init, join               bool

	leads   bool
	leader  int
	members string // of its status, in JSON
	token   string
	id      string // default: the number of the server
	exit    int    // exit with this code
}

func play(args []string) int {
	var p played
	f := flag.NewFlagSet("server", flag.ExitOnError)
	f.StringVar(&p.cluster, "cluster", "", "")
	f.StringVar(&p.node, "node", "", "")
	f.StringVar(&p.name, "cluster-name", "", "")
	f.StringVar(&p.dir, "data-dir", "", "")
	f.IntVar(&p.port, "port", 0, "")
	f.BoolVar(&p.init, "init", false, "")
	f.BoolVar(&p.join, "join", false, "")
	f.StringVar(&p.id, "id", "", "")
	f.BoolVar(&p.leads, "leads", false, "")
	f.IntVar(&p.leader, "leader", 0, "")
	f.StringVar(&p.members, "members", `[{"id":1,"voter":true},{"id":2,"voter":true},{"id":3,"voter":true}]`, "")
	f.StringVar(&p.token, "token", "", "")
	f.IntVar(&p.exit, "exit", -1, "")
	if err := f.Parse(args); err != nil {
		return 2
	}
	if p.exit >= 0 {
		fmt.Fprintln(os.Stderr, "this is why")
		return p.exit
	}
	return p.serve()
}

func (p *played) serve() int {
	asked := make(chan os.Signal, 1)
	signal.Notify(asked, syscall.SIGTERM)
	if p.init || p.join {
		_ = os.MkdirAll(p.dir, 0o755)
		_ = os.WriteFile(filepath.Join(p.dir, "identity"), nil, 0o644)
	}
	l, err := net.Listen("tcp", p.node)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	id := cmp.Or(p.id, strings.TrimPrefix(filepath.Base(p.dir), "server-"))
	http.HandleFunc("/v1/status", func(w http.ResponseWriter, r *http.Request) {
		if p.token != "" && r.Header.Get("Authorization") != "Bearer "+p.token {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		fmt.Fprintf(w, `{"id": %s, "leads": %t, "leader": %d, "length": 7, "members": %s}`, id, p.leads, p.leader, p.members)
	})
	http.HandleFunc("/readyz", func(w http.ResponseWriter, _ *http.Request) {
		if p.leader == 0 {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	http.HandleFunc("/flags", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintf(w, "%t %s", p.init, p.name) })
	http.HandleFunc("/joins", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintf(w, "%t", p.join) })
	http.HandleFunc("/reach", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, reach(r.Context(), r.URL.Query().Get("to")))
	})
	http.HandleFunc("/say", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, say(r.URL.Query().Get("to")))
	})
	go func() { _ = http.Serve(l, nil) }()
	<-asked
	return 0
}

// say sends a datagram to a multicast group through the server's interface.
func say(to string) error {
	ifi, err := net.InterfaceByName(PortInterface)
	if err != nil {
		return err
	}
	conn, err := net.ListenPacket("udp4", ":0")
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := ipv4.NewPacketConn(conn).SetMulticastInterface(ifi); err != nil {
		return err
	}
	group, err := net.ResolveUDPAddr("udp4", to)
	if err == nil {
		_, err = conn.WriteTo([]byte("heard"), group)
	}
	return err
}

// reach reports whether a TCP connection can be established. 300 ms are enough
// on this host unless the network is cut or the host is very busy.
func reach(ctx context.Context, to string) bool {
	for range 10 {
		d := net.Dialer{Timeout: 300 * time.Millisecond}
		conn, err := d.DialContext(ctx, "tcp", to)
		if err == nil {
			conn.Close()
			return true
		}
		if strings.Contains(err.Error(), "timeout") {
			return false
		}
	}
	return false
}
