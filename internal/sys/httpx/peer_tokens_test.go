package httpx

import (
	"errors"
	"net/http"
	"strings"
	"testing"
)

func TestAPeerMustSendOneOfTheAcceptedTokens(t *testing.T) {
	for _, c := range []struct {
		sent, accepted string
		admitted       bool
	}{
		{"", "", true},
		{"a", "", true},
		{"", "a", false},
		{"b c", "a", false},
		{"a b", "a", true},
		{"b a", "c a", true},
	} {
		r := &http.Request{Header: make(http.Header)}
		SendToken(r.Header, strings.Fields(c.sent))
		err := CheckPeer(r, strings.Fields(c.accepted))
		if errors.Is(err, ErrPeerToken) == c.admitted {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
