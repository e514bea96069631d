package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"io"
	"log"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
	"unicode/utf8"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/net/netutil"

	"paxos/engine"
)

// server handles /kv/KEY.
type server struct {
	engine *engine.Engine
	store  *store
}

func (s server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), 5*time.Second)
	defer cancel()
	c := command{Key: []byte(r.PathValue("key")), Delete: r.Method == http.MethodDelete}
	if !utf8.Valid(c.Key) { // a snapshot would change it
		http.Error(w, `{"error": "the key is not UTF-8", "outcome": "not_done"}`, http.StatusBadRequest)
		return
	}
	if r.Method == http.MethodGet || r.Method == http.MethodHead {
		var err error
		read := func() { c.Value = s.store.get(string(c.Key)) }
		if r.URL.Query().Has("local") {
			s.engine.Look(read) // perhaps old, but needs no other server
		} else {
			err = s.engine.Query(ctx, read)
		}
		answer(w, err, c.Value != nil, http.StatusNotFound, http.StatusOK, c.Value)
		return
	}
	if r.Header.Get("Origin") != "" { // all browsers send it with writes
		http.Error(w, `{"error": "web pages may not write here", "outcome": "not_done"}`, http.StatusForbidden)
		return
	}
	query, err := url.ParseQuery(r.URL.RawQuery) // URL.Query would silently drop a condition that it cannot parse
	if err != nil {
		http.Error(w, `{"error": "the query is not URL-encoded", "outcome": "not_done"}`, http.StatusBadRequest)
		return
	}
	if c.Value, err = io.ReadAll(http.MaxBytesReader(w, r.Body, 8<<10)); errors.As(err, new(*http.MaxBytesError)) {
		http.Error(w, err.Error(), http.StatusRequestEntityTooLarge)
		return
	} else if err != nil {
		answer(w, err, false, 0, 0, nil)
		return
	}
	if query.Has("if") {
		c.Old = []byte(query.Get("if"))
	}
	data, _ := json.Marshal(c) // never fails for this type
	done, err := s.engine.Propose(ctx, data)
	answer(w, err, done == true, http.StatusPreconditionFailed, http.StatusNoContent, nil)
}

func answer(w http.ResponseWriter, err error, good bool, bad, status int, body []byte) {
	switch {
	case err != nil:
		outcome := map[bool]string{true: "unknown", false: "not_done"}[errors.Is(err, engine.ErrUnknown)]
		body, _ = json.Marshal(map[string]string{"error": err.Error(), "outcome": outcome})
		status = map[bool]int{true: http.StatusRequestEntityTooLarge, false: http.StatusServiceUnavailable}[errors.Is(err, engine.ErrTooLong)]
	case !good:
		status, body = bad, nil
	}
	w.WriteHeader(status)
	_, _ = w.Write(body)
}

func main() {
	listen := flag.String("listen", "", "this server's HOST:PORT, one of the peers")
	peers := flag.String("peers", "", "all servers' HOST:PORT, separated by commas")
	dir := flag.String("dir", "", "folder of the store")
	first := flag.Bool("init", false, "make the store: at the very first start only")
	var token string
	flag.Func("token-file", "`file` with the token that clients and the other servers must send (Options.Token)", func(path string) (err error) {
		token, err = readToken(path)
		return err
	})
	usual, _ := strconv.ParseBool(os.Getenv("PAXOS_INSECURE")) // false after an error
	insecure := flag.Bool("insecure", usual, "listen beyond loopback without a token, and require none from the other servers (Options.Insecure)")
	flag.Parse()
	if *insecure {
		log.Print("INSECURE: any host that reaches this server can join the cluster")
	}
	signal.Ignore(syscall.SIGHUP) // keep running when the terminal closes
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	listener, err := net.Listen("tcp", *listen)
	if err != nil {
		log.Fatal(err)
	}
	if err := os.MkdirAll(*dir, 0o750); err != nil {
		log.Fatal("--dir: ", err)
	}
	state, err := openStore(filepath.Join(*dir, "kv.db"), 1<<30) // address space, not memory
	if err != nil {
		log.Fatal(err)
	}
	e, err := engine.Start(ctx, engine.Options{
		Self: *listen, Peers: strings.Split(*peers, ","), Dir: *dir, Init: *first,
		Machine: state, Mount: true, Listener: listener, Log: hclog.Default(),
		Token: token, Insecure: *insecure,
	})
	if err != nil {
		log.Fatal(err)
	}
	for _, method := range []string{"GET ", "PUT ", "DELETE "} { // GET also matches HEAD
		http.Handle(method+"/kv/{key...}", requireToken(token, server{e, state}))
	}
	http.Handle(engine.PeerPath, e.PeerHandler()) // it checks the token itself
	http.Handle("GET "+engine.BackupPath, requireToken(token, e.BackupHandler()))
	web := &http.Server{ReadTimeout: 5 * time.Second, IdleTimeout: 10 * time.Second}
	listener = netutil.LimitListener(listener, 800) // leaves files for the store
	go func() {
		if err := web.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
			log.Fatal(err)
		}
	}()
	go func() { <-e.Done(); stop() }()
	<-ctx.Done()
	ending, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	if err := errors.Join(web.Shutdown(ending), e.Shutdown(ending)); err != nil {
		log.Fatal(err)
	}
}
