package system

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"time"

	nfqueue "github.com/florianl/go-nfqueue/v2"
	"golang.org/x/sys/unix"
)

// delayPackets delays every packet in the network namespace of the calling thread, which must be a new one.
func delayPackets(delay time.Duration) (by string, stop func() error, err error) {
	netem := exec.Command("tc", "qdisc", "add", "dev", "lo", "root", "netem", "delay", fmt.Sprintf("%dus", delay.Microseconds()), "limit", fmt.Sprint(capacity))
	if netem.Run() == nil {
		return "netem", func() error { return nil }, nil
	}
	if stop, err = queuePackets(delay); err != nil {
		return "", nil, fmt.Errorf("delay packets without netem: %w", err)
	}
	return "a netfilter queue", stop, nil
}

// queuePackets makes the kernel keep each packet until this process accepts it. Only IDs are copied.
func queuePackets(delay time.Duration) (stop func() error, err error) {
	q, err := nfqueue.Open(&nfqueue.Config{MaxQueueLen: capacity, Copymode: nfqueue.NfQnlCopyMeta, Flags: nfqueue.NfQaCfgFlagGSO})
	if err != nil {
		return nil, err
	}
	l := newLine(delay, func(ids []uint64) error { return q.SetVerdictBatch(uint32(ids[len(ids)-1]), nfqueue.NfAccept) })
	ctx, cancel := context.WithCancel(context.Background())
	var lost error // the kernel drops a packet that it cannot announce, which would falsify the run
	stop = func() error {
		cancel()
		_ = q.Close() // waits for the callbacks
		_ = l.close() // the remaining packets went with the queue
		return lost
	}
	err = errors.Join(growBuffer(q), q.RegisterWithErrorFunc(ctx,
		func(a nfqueue.Attribute) int {
			if a.PacketID != nil {
				l.add(uint64(*a.PacketID))
			}
			return 0
		},
		func(err error) int {
			if ctx.Err() == nil {
				lost = fmt.Errorf("receive from the netfilter queue: %w", err)
			}
			return 0
		}), addQueueRule())
	if err != nil {
		return nil, errors.Join(err, stop())
	}
	return stop, nil
}

// growBuffer lets the socket hold the announcements of a full queue, beyond the system's limit.
func growBuffer(q *nfqueue.Nfqueue) error {
	raw, err := q.Con.SyscallConn()
	if err != nil {
		return err
	}
	var set error
	err = raw.Control(func(fd uintptr) {
		set = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, capacity<<10)
	})
	return errors.Join(err, set)
}

// addQueueRule sends all packets to the queue. A kernel may support only one variant of iptables.
func addQueueRule() error {
	var errs []error
	for _, program := range []string{"iptables", "iptables-legacy"} {
		text, err := exec.Command(program, "-w", "5", "-A", "INPUT", "-i", "lo", "-j", "NFQUEUE").CombinedOutput()
		if err == nil {
			return nil
		}
		errs = append(errs, fmt.Errorf("%s: %w: %s", program, err, text))
	}
	return errors.Join(errs...)
}
