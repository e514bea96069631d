package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"log"
	"net"
	"time"

	"paxos/internal/lab/bench/load"
	"paxos/internal/lab/compare/replica"
)

func main() {
	replica.Main(map[string]replica.Open{"bare": open})
}

// process is the leader (ID 1) or a follower. The leader's stream comes from the load, and is
// copied to a file and to the followers. A follower's stream comes from the leader.
type process struct {
	*stream
	loads bool
}

func open(_ context.Context, s replica.Spec) (replica.Driver, error) {
	var others []string
	if s.ID == 1 {
		others = s.Addresses[1:]
	}
	p := &process{stream: newStream(len(others) + 1), loads: s.ID == 1}
	if !p.loads {
		ln, err := net.Listen("tcp", s.Addresses[s.ID-1])
		if err != nil {
			return nil, err
		}
		go p.receive(ln)
	}
	go p.store(s.Dir, func(to int64) { p.stored(len(others), to) })
	for i, address := range others {
		conn, err := dial(address)
		if err != nil {
			return nil, err
		}
		go p.send(conn)
		go p.acknowledged(i, conn)
	}
	return p, nil
}

// dial connects to a process, which may still be starting.
func dial(address string) (conn net.Conn, err error) {
	for range 100 {
		if conn, err = net.Dial("tcp", address); err == nil {
			return conn, nil
		}
		time.Sleep(50 * time.Millisecond)
	}
	return nil, fmt.Errorf("connect to %s: %w", address, err)
}

// send sends the stream to another process.
func (p *process) send(conn net.Conn) {
	for at := int64(0); ; {
		n, err := conn.Write(p.after(at))
		if err != nil {
			return // the other process was stopped
		}
		at += int64(n)
	}
}

// acknowledged receives how much another process has stored.
func (p *process) acknowledged(copy int, conn net.Conn) {
	var to [8]byte
	for {
		if _, err := io.ReadFull(conn, to[:]); err != nil {
			return
		}
		p.stored(copy, int64(binary.LittleEndian.Uint64(to[:])))
	}
}

// receive appends what another process sends, and acknowledges it when it is stored.
func (p *process) receive(ln net.Listener) {
	conn, err := ln.Accept()
	if err != nil {
		log.Fatal(err)
	}
	p.onDurable(func(to int64) {
		_, _ = conn.Write(binary.LittleEndian.AppendUint64(nil, uint64(to))) // after an error, Read fails too
	})
	for {
		n, err := conn.Read(p.free())
		if err != nil {
			return // the other process was stopped
		}
		p.grow(n)
	}
}

func (p *process) Ready(context.Context) bool { return p.loads }

func (p *process) Run(ctx context.Context, at load.Phase) (load.Result, error) {
	return load.RunAhead(ctx, at, load.Async[int64]{
		Begin: func(payload []byte) (int64, error) { return p.write(payload), nil },
		Wait:  func(_ context.Context, to int64) error { p.await(to); return nil },
	})
}

func (p *process) Close() error { return nil }
