package roles

import (
	"net"
	"os"
	"strconv"
	"testing"
)

func TestTheUserOfAListenerIsKnown(t *testing.T) {
	me := userName(strconv.Itoa(os.Getuid()))
	for _, address := range []string{"127.0.0.1:0", "[::]:0"} {
		l, err := net.Listen("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		if got := ListenerUser(l.Addr().String()); got != me {
			t.Errorf("%s: %q, want %q", address, got, me)
		}
	}
	if got := ListenerUser("127.0.0.1:0"); got != "" {
		t.Errorf("port 0: got user %q, want none", got)
	}
}
