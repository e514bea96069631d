package platform

import (
	"errors"
	"net"
	"testing"
)

func TestANameIsJudgedByWhereItLeads(t *testing.T) {
	for bound, refused := range map[string]bool{"127.0.1.1": false, "192.0.2.1": true} {
		listen := func(string) (net.Listener, error) { return boundTo{ip: net.ParseIP(bound)}, nil }
		if err := (Protection{}).CheckBind("n1:5000", listen); errors.Is(err, ErrExposed) != refused {
			t.Errorf("n1 at %s: %v", bound, err)
		}
	}
}

// boundTo is a listener with nothing but an address.
type boundTo struct {
	net.Listener
	ip net.IP
}

func (b boundTo) Addr() net.Addr { return &net.TCPAddr{IP: b.ip, Port: 1} }
func (boundTo) Close() error     { return nil }
