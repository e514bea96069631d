package stream

import (
	"os"
	"path/filepath"
	"testing"

	"paxos/internal/transport"
)

// A file stands for a connection on which more has arrived than one Receive may take.
func TestAReadTakesMoreThanItsBufferButNotEverything(t *testing.T) {
	const frameBytes = 1 << 10
	var wire []byte
	for range (maxReads + 1) * readBytes / frameBytes {
		wire = appendFrame(wire, transport.Datagram{Data: make([]byte, frameBytes-frameHeader)})
	}
	path := filepath.Join(t.TempDir(), "wire")
	must(t, os.WriteFile(path, wire, 0o600))
	file, err := os.Open(path)
	must(t, err)
	defer file.Close()
	in := socket{fd: int(file.Fd())}
	if got, err := in.read(nil); err != nil || len(got) != maxReads*readBytes/frameBytes {
		t.Errorf("%d datagrams of 1 KiB, %v; want those of %d reads", len(got), err, maxReads)
	}
}
