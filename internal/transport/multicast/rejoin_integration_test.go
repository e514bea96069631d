//go:build integration

package multicast

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"

	"paxos/internal/transport"
)

func TestDatagramsPassAgainAfterRandomChangesOfTheInterface(t *testing.T) {
	defer func(usual time.Duration) { followEvery = usual }(followEvery)
	followEvery = 5 * time.Millisecond
	create := append(slices.Clone(veth), "ip addr add 10.9.9.1/24 dev d0")
	replug := append([]string{"ip link del d0"}, create...)
	changes := [][]string{
		replug, replug,
		{"ip link set d0 down", "ip link set d0 up"},
		{"ip addr flush dev d0", "ip addr add 10.9.9.7/24 dev d0"},
	}
	inNamespace(t, func() error {
		// With this limit, a membership that was not left prevents the next one.
		if err := errors.Join(run(create...), os.WriteFile("/proc/sys/net/ipv4/igmp_max_memberships", []byte("1"), 0)); err != nil {
			return err
		}
		o := onLoopback(groups(), learners)
		o.Interface = "d0"
		var ends [2]*Transport
		for i := range ends {
			end, err := openBounded(o)
			if err != nil {
				return err
			}
			defer end.Close()
			ends[i] = end
		}
		r := rand.New(rand.NewPCG(1, 0))
		for round := range byte(8) {
			change := changes[r.IntN(len(changes))]
			if err := errors.Join(run(change...), passes(ends[0], ends[1], round)); err != nil {
				return fmt.Errorf("after %q: %w", change, err)
			}
		}
		return nil
	})
}

// passes repeats a datagram until it arrives, or the receiver is closed.
func passes(from, to *Transport, mark byte) error {
	for {
		from.Send([]transport.Datagram{{Group: learners, Data: []byte{mark}}})
		to.WakeAt(time.Now().Add(followEvery))
		got, err := to.Receive(nil)
		if err != nil || slices.ContainsFunc(got, func(d transport.Datagram) bool { return d.Data[0] == mark }) {
			return err
		}
	}
}
