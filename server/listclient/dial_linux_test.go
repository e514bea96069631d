//go:build !nolinux

package listclient

import (
	"io"
	"net"
	"testing"
	"time"
)

func TestBytesThatLeaveTheKernelAreProgress(t *testing.T) {
	ln := Listen(t)
	near, err := net.Dial("tcp", ln.Addr().String())
	must(t, err)
	defer near.Close()
	far, err := ln.Accept()
	must(t, err)
	defer far.Close()
	// cross returns when a byte has crossed, and its acknowledgement has returned with another byte.
	cross := func() {
		for _, ends := range [][2]net.Conn{{near, far}, {far, near}} {
			must(t, errorOf(ends[0].Write([]byte{1})))
			must(t, errorOf(io.CopyN(io.Discard, ends[1], 1)))
		}
	}
	w := &watchdog{silence: silence{limit: time.Hour}, waiting: true, timer: time.NewTimer(time.Hour)}
	w.connected(&connection{Conn: near})
	cross()
	for i, progress := range []bool{false, true, false} {
		w.heard = time.Now().Add(-2 * time.Hour)
		if progress {
			cross()
		}
		if w.expired() == progress {
			t.Errorf("poll %d: expired: %t", i, progress)
		}
	}
}
