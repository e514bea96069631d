package stream

import (
	"bufio"
	"errors"
	"net"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"paxos/protocol"
)

// FuzzUpgradeRequest checks that only requests of known peers in this
// cluster are accepted, and that all others are refused with a reason.
func FuzzUpgradeRequest(f *testing.F) {
	f.Add(upgradeRequest())
	f.Add(upgradeRequest("GET", "POST"))
	f.Add(upgradeRequest("paxos-peer/1", "websocket, PAXOS-PEER/1"))
	f.Add(upgradeRequest("Paxos-Sender: 2", "Paxos-Sender: 00000000000000000000000000000000002"))
	f.Add(upgradeRequest("Paxos-Sender: 2", "Paxos-Sender: -2"))
	f.Add(upgradeRequest("00000000000000c1", "00000000000000C1"))
	f.Add(upgradeRequest("Host: x", "Host: x\r\nContent-Length: 3"))
	s := New(options(1))
	f.Cleanup(func() { _ = s.Close() })
	s.SetPeers(map[protocol.NodeID]string{2: "127.0.0.1:1"})
	f.Fuzz(func(t *testing.T, text string) {
		r, err := http.ReadRequest(bufio.NewReader(strings.NewReader(text)))
		if err != nil {
			return
		}
		from, no := s.check(r)
		switch {
		case no != nil && (from != 0 || no.status < 400 || no.code == "" || no.message == ""):
			t.Fatalf("%q: %d, %+v", text, from, no)
		case no == nil && (from != 2 || r.Header.Get(clusterHeader) != cluster.String() || r.ContentLength != 0):
			t.Fatalf("%q was accepted as %d", text, from)
		}
	})
}

// FuzzUpgradeAnswer checks that a connection is used only
// after the one valid response, without any other data.
func FuzzUpgradeAnswer(f *testing.F) {
	const good = "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: paxos-peer/1\r\n\r\n"
	const hinted = "HTTP/1.1 103 Early Hints\r\nLink: </x>\r\n\r\n" + good // from a proxy
	switching := regexp.MustCompile(`(?m)^HTTP/1\.1 +101`)                 // interim responses may come before it
	f.Add(good)
	f.Add(strings.Replace(hinted, "HTTP/1.1", "HTTP/2.1", 1))
	f.Add(hinted)
	f.Add(good + "x")
	f.Add("HTTP/1.1 403 Forbidden\r\nContent-Length: 3\r\n\r\nno!")
	f.Add("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nffffffffffffffff\r\n")
	f.Add("HTTP/1.1 101\r\n")
	f.Add("HTTP/0.0 101 \n\n")
	f.Add(strings.Repeat("HTTP/1.1 100 Continue\r\n\r\n", 20))
	s := New(options(1))
	f.Cleanup(func() { _ = s.Close() })
	f.Fuzz(func(t *testing.T, answer string) {
		p := &peer{t: s, id: 2, address: "peer"}
		mine, theirs := net.Pipe()
		done := make(chan struct{})
		go func() {
			defer close(done)
			defer theirs.Close()
			r, err := http.ReadRequest(bufio.NewReader(theirs))
			if err != nil || r.Header.Get(senderHeader) != "1" {
				t.Errorf("the request cannot be read: %v", err)
			}
			_, _ = theirs.Write([]byte(answer)) // the client may have closed the connection
		}()
		err := p.upgrade(mine, &p.byName)
		mine.Close()
		<-done
		if err == nil && !switching.MatchString(answer) {
			t.Fatalf("%q was accepted", answer)
		}
		if (answer == good || answer == hinted) && err != nil {
			t.Fatalf("%q was refused: %v", answer, err)
		}
		if answer == good+"x" && !errors.Is(err, errUnexpectedData) {
			t.Fatalf("frames in the wrong direction were accepted: %v", err)
		}
	})
}
