package measure

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// build builds paxos and the given programs of package peer into a
// directory, each with the versions in the go.mod of its own module.
func build(ctx context.Context, out string, programs []string) error {
	root, err := sourceRoot(ctx)
	if err != nil {
		return err
	}
	dirs := []string{filepath.Join(root, "cmd", "paxos")}
	for _, program := range programs {
		dirs = append(dirs, filepath.Join(root, "internal", "lab", "compare", "peer", program))
	}
	for _, dir := range dirs {
		command := exec.CommandContext(ctx, "go", "build", "-buildvcs=false", "-ldflags=-w", "-o", filepath.Join(out, filepath.Base(dir)))
		command.Dir = dir
		if text, err := command.CombinedOutput(); err != nil {
			return fmt.Errorf("build %s: %w\n%s", dir, err, text)
		}
		if err := flush(filepath.Join(out, filepath.Base(dir))); err != nil {
			return err
		}
	}
	return nil
}

// sourceRoot returns the directory of the module paxos.
func sourceRoot(ctx context.Context) (string, error) {
	where, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Dir}}", "paxos").Output()
	if err != nil {
		return "", fmt.Errorf("find the module paxos (start the benchmark in its own folder): %w", err)
	}
	return strings.TrimSpace(string(where)), nil
}

// installClients copies the folder sdk into a directory, so that the source stays clean, and installs the packages that the clients need.
func installClients(ctx context.Context, out string, clients []client) error {
	if len(clients) == 0 {
		return nil
	}
	root, err := sourceRoot(ctx)
	if err != nil {
		return err
	}
	sdk := filepath.Join(out, "sdk")
	if err := os.CopyFS(sdk, os.DirFS(filepath.Join(root, "sdk"))); err != nil {
		return err
	}
	if !slices.ContainsFunc(clients, func(c client) bool { return c.language == node }) {
		return nil
	}
	npm := exec.CommandContext(ctx, "npm", "ci", "--workspace", "compare", "--ignore-scripts", "--prefer-offline", "--no-audit")
	npm.Dir = sdk
	if text, err := npm.CombinedOutput(); err != nil {
		return fmt.Errorf("install JetStream's client: %w\n%s", err, text)
	}
	return nil
}

// flush writes a file to the disk now, so that the kernel does not write it during a measurement.
func flush(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	return f.Sync()
}
