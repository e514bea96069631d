package lab

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"time"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/torture/report"
	"paxos/internal/sys/httpx"
)

func newTortureServeCommand() *cobra.Command {
	var dir, address string
	cmd := &cobra.Command{
		Use:   "serve",
		Short: "Show past torture runs in a browser",
		Long: `Show past torture runs in a browser.

Lists the runs in a folder, newest first, with their verdict and options. Each run has a
page with its plots, checks and files. All pages are read-only. By default the server
listens on the loopback interface. It prints its address and runs until it gets a signal.`,
		Example: `  paxos torture serve
  paxos torture serve --dir /var/tmp/runs --address 127.0.0.1:8080`,
		Annotations: cli.ExitsTo(cli.ExitUsage).With(cli.ExitOK, "stopped by SIGTERM or SIGINT").With(cli.ExitFailed, "failure, such as an address in use").With(cli.ExitUsage, "invalid flags, or folder not found"),
		Args:        cobra.NoArgs,
		RunE:        cli.Action(func(cmd *cobra.Command, _ []string) error { return serveRuns(cmd, dir, address) }),
	}
	flags := cmd.Flags()
	flags.StringVar(&dir, "dir", tortureRoot, "`DIR` that contains the runs")
	flags.StringVar(&address, "address", "127.0.0.1:0", "`HOST:PORT` to listen on; port 0: any free port")
	return cmd
}

func serveRuns(cmd *cobra.Command, dir, address string) error {
	defer cli.OnHangup(func() {})()
	// os.Root keeps names and symbolic links from leading out of the folder.
	root, err := os.OpenRoot(dir)
	if err != nil {
		return cli.Fail(cli.ExitUsage, fmt.Errorf("--dir: %w", err))
	}
	defer root.Close()
	l, err := net.Listen("tcp", address)
	if err != nil {
		return fmt.Errorf("--address %s: %w", address, err)
	}
	fmt.Fprintf(cmd.OutOrStdout(), "http://%s/\n", l.Addr())
	return serveUntil(cmd.Context(), l, address, report.NewHandler(root.FS()))
}

// serveUntil serves until ctx ends, then gives open requests 3 seconds to finish. It refuses requests
// from pages of other sites. address is that of the listener, as the user has named it.
func serveUntil(ctx context.Context, l net.Listener, address string, handler http.Handler) error {
	s := &http.Server{
		Handler:           httpx.NewBrowserGuard(func() []string { return []string{address} }).Handler(handler),
		ReadHeaderTimeout: 10 * time.Second,
		ReadTimeout:       30 * time.Second,
		WriteTimeout:      5 * time.Minute, // histories are large
		IdleTimeout:       2 * time.Minute,
		MaxHeaderBytes:    16 << 10,
	}
	stop := context.AfterFunc(ctx, func() {
		soon, cancel := context.WithTimeout(context.Background(), 3*time.Second)
		defer cancel()
		if s.Shutdown(soon) != nil {
			s.Close()
		}
	})
	defer stop()
	if err := s.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}
