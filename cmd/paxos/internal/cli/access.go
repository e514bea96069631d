package cli

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"

	"paxos/server/listclient"
)

// ExplainAccess adds the remedy to the error of a request whose flags for TLS or the token do not
// fit the server. It returns other errors unchanged.
func ExplainAccess(err error) error {
	var remedy string
	switch failed, ok := errors.AsType[*listclient.Error](err); {
	case !ok:
		return err
	case strings.HasPrefix(failed.Message, "status 400 "): // net/http's answer to a request without TLS
		remedy = "if the server uses TLS, pass --tls-ca FILE or --tls"
	case errors.As(err, new(x509.UnknownAuthorityError)):
		remedy = "pass the server's certificate authority with --tls-ca FILE"
	case errors.As(err, new(tls.RecordHeaderError)):
		remedy = "the server does not use TLS: check the address, or omit --tls, --tls-ca and https"
	case errors.Is(err, listclient.ErrUnauthorized) && strings.Contains(failed.Message, "bearer token"): // other refusals have their remedy
		remedy = "pass the server's token with --token-file FILE"
	default:
		return err
	}
	return fmt.Errorf("%w; %s", err, remedy)
}
