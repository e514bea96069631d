package lab

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"

	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/play"
	"paxos/internal/lab/play/site"
)

// playFlags are the flags of play.
type playFlags struct {
	listen    string
	noBrowser bool
	export    string
	run       simRunFlags
}

// NewPlay returns the command "play".
func NewPlay() *cobra.Command {
	var f playFlags
	cmd := &cobra.Command{
		Use:   "play",
		Short: "Show a cluster at work in a browser, step by step, and let you break it",
		Long: `Show a cluster at work in a browser, step by step, and let you break it.

Serves a page that runs a simulated cluster with the production code, compiled to
WebAssembly, and opens it in a browser. You see the messages, votes and disks of the
servers, and can submit values, crash servers and cut links. Nothing leaves the page.

With --seed, the page shows a run of 'paxos sim' instead, such as one that failed. The
flags from --seed on are the same there.

With --export, writes the page as static files instead, for any web server; index.html
also works when a browser opens it as a file.

Released binaries contain the compiled program. Others compile it on first use, which
needs the Go toolchain and can take a few minutes.`,
		Example: `  paxos play
  paxos play --seed 7 --no-browser
  paxos play --export public/paxos`,
		Annotations: cli.ExitsTo(cli.ExitUsage),
		Args:        cobra.NoArgs,
		RunE:        cli.Action(f.show),
	}
	flags := cmd.Flags()
	flags.StringVar(&f.listen, "listen", "127.0.0.1:0", "`ADDRESS` to serve the page on; port 0: a free one")
	flags.BoolVar(&f.noBrowser, "no-browser", false, "only print the page's address")
	flags.StringVar(&f.export, "export", "", "write the page into the folder `DIR`, and exit")
	f.run.register(cmd)
	return cmd
}

func (f *playFlags) show(cmd *cobra.Command, _ []string) error {
	fragment, err := f.fragment(cmd)
	if err != nil {
		return cli.Fail(cli.ExitUsage, err)
	}
	files, err := site.New(cmd.Context(), func(what string) { fmt.Fprintln(cmd.ErrOrStderr(), what) })
	if err != nil {
		return err
	}
	if f.export != "" {
		if err := files.Export(f.export); err != nil {
			return err
		}
		_, err := fmt.Fprintln(cmd.OutOrStdout(), filepath.Join(f.export, "index.html"))
		return err
	}
	defer cli.OnHangup(func() {})()
	listener, err := net.Listen("tcp", f.listen)
	if err != nil {
		return err
	}
	address := "http://" + listener.Addr().String() + "/" + fragment
	if _, err := fmt.Fprintln(cmd.OutOrStdout(), address); err != nil {
		return errors.Join(err, listener.Close())
	}
	if !f.noBrowser {
		openBrowser(address)
	}
	return serveUntil(cmd.Context(), listener, f.listen, files)
}

// fragment returns the part of the page's address that selects a run of the simulator, if the
// flags ask for one.
func (f *playFlags) fragment(cmd *cobra.Command) (string, error) {
	o, err := f.run.options(cmd)
	asked := slices.ContainsFunc([]string{"seed", "steps", "shape", "faults", "without"}, cmd.Flags().Changed)
	if err != nil || !asked {
		return "", err
	}
	const most uint64 = 1 << 53 // the largest integer up to which JavaScript represents all exactly
	if o.Seed > most {
		return "", fmt.Errorf("--seed %d: a browser can only show seeds up to %d", o.Seed, most)
	}
	setup := play.Setup{Seed: o.Seed, Simulator: &play.Simulator{Steps: o.Steps, Shape: o.Shape, Faults: o.Faults, Without: o.Without}, Actions: []play.Action{}}
	if _, _, err := play.Open(setup); err != nil {
		return "", err
	}
	text, _ := json.Marshal(setup) // has no value that fails
	return "#run=" + url.PathEscape(string(text)), nil
}

// openBrowser opens an address in the user's browser, if there is one. Otherwise the user opens
// the printed address.
func openBrowser(address string) {
	var cmd *exec.Cmd
	switch {
	case runtime.GOOS == "darwin":
		cmd = exec.Command("open", address)
	case runtime.GOOS == "windows":
		cmd = exec.Command("rundll32", "url.dll,FileProtocolHandler", address)
	case os.Getenv("DISPLAY") != "" || os.Getenv("WAYLAND_DISPLAY") != "":
		cmd = exec.Command("xdg-open", address)
	default:
		return
	}
	if cmd.Start() == nil {
		go func() { _ = cmd.Wait() }()
	}
}
