package servers

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/sys/config"
	"paxos/internal/sys/platform"
	"paxos/internal/sys/terminal"
)

// healthTimeout is the time limit for a request of health.
const healthTimeout = 5 * time.Second

// NewHealth returns the command "health".
func NewHealth() *cobra.Command {
	return &cobra.Command{
		Use:   "health [HOST:PORT]",
		Short: "Check whether a server or role works",
		Long: `Check whether a server or role works.

Requests /healthz from the list server at HOST:PORT, or from a role at the address of its
--metrics. The default is the address in PAXOS_LISTEN, or 127.0.0.1:5000. This is the health
check of the container image, which has no other program. If the server uses TLS, its
certificate is not verified: the request contains no secret.

The check fails if the process has failed, its event loop is stuck, or its disk hangs. Lack of
space or of peers does not fail it: 'paxos status' shows those.`,
		Example: `  paxos health
  paxos health 127.0.0.1:9100`,
		Annotations:       cli.ExitsTo(cli.ExitUsage).With(cli.ExitFailed, "no answer within 5 s, or the process does not work; the message has the reason"),
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: cli.Action(func(cmd *cobra.Command, args []string) error {
			target := cmp.Or(os.Getenv(cli.VariableOf("listen")), "127.0.0.1")
			if len(args) > 0 {
				target = args[0]
			}
			if strings.HasPrefix(target, ":") { // the server listens on all addresses
				target = "127.0.0.1" + target
			}
			server, _, err := cli.ParseEndpoint(target, config.DefaultPort)
			if err != nil {
				return cli.Fail(cli.ExitUsage, fmt.Errorf("%q: %w", config.WithoutPassword(target), err))
			}
			if err := checkHealth(cmd.Context(), server.Address()); err != nil {
				if info, missing := os.Stat(target); missing == nil && !info.IsDir() {
					return fmt.Errorf("%w; for the servers in a cluster file, run paxos status %s", err, terminal.ShellWords(target))
				}
				return err
			}
			_, err = fmt.Fprintln(cmd.OutOrStdout(), "ok")
			return err
		}),
	}
}

// checkHealth returns the reason why the process at an address does not work, or nil.
func checkHealth(ctx context.Context, address string) error {
	network := cli.PlatformOf(ctx)
	network.AwaitName(ctx, address)
	answer, text, err := getUnverified(ctx, network, "http://"+address+"/healthz", healthTimeout)
	if err == nil && answer.StatusCode == http.StatusBadRequest { // net/http's answer if the server uses TLS
		answer, text, err = getUnverified(ctx, network, "https://"+address+"/healthz", healthTimeout)
	}
	if err != nil || answer.StatusCode == http.StatusOK {
		return err
	}
	return fmt.Errorf("%s: %s: %s", address, answer.Status, bytes.TrimSpace(text))
}

// getUnverified requests a URL on a new connection, without verifying the
// server's certificate. It returns the response with the first 4 KiB of its body.
func getUnverified(ctx context.Context, network platform.Platform, url string, timeout time.Duration) (*http.Response, []byte, error) {
	client := &http.Client{Timeout: timeout, Transport: &http.Transport{
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, timeout) // package http does not end a dial with its request
			defer cancel()
			return network.Dial(ctx, address, address)
		},
		DisableKeepAlives: true,
		TLSClientConfig:   &tls.Config{InsecureSkipVerify: true},
	}}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, nil, err
	}
	answer, err := client.Do(request)
	if err != nil {
		return nil, nil, err
	}
	defer answer.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(answer.Body, 4096)) // callers judge the part that has arrived
	return answer, text, nil
}
