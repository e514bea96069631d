//go:build !playwasm

package site

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
)

// load returns the program from the cache, or compiles it.
func load(ctx context.Context, report func(string)) (program, error) {
	cache, err := cacheFolder()
	if err != nil {
		return program{}, err
	}
	if p, err := read(cache); err == nil {
		return p, nil
	}
	if _, err := exec.LookPath("go"); err != nil {
		return program{}, errors.New("this build of paxos lacks the program for the browser, and there is no Go toolchain to compile it: install Go from https://go.dev/dl, or use a released binary")
	}
	report("Compiling the simulator for the browser, once. On two cores this can take a few minutes.")
	p, err := compile(ctx, report)
	if err != nil {
		return program{}, fmt.Errorf("compile the simulator for the browser: %w", err)
	}
	return p, write(cache, p)
}

// cacheFolder returns the folder for the program that belongs to this executable.
func cacheFolder() (string, error) {
	base, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	name, err := os.Executable()
	if err != nil {
		return "", err
	}
	f, err := os.Open(name)
	if err != nil {
		return "", err
	}
	defer f.Close()
	sum := sha256.New()
	if _, err := io.Copy(sum, f); err != nil {
		return "", err
	}
	return filepath.Join(base, "paxos", fmt.Sprintf("play-%x", sum.Sum(nil)[:8])), nil
}

// The files in the cache, which are also those that a release embeds.
const (
	wasmFile    = "paxos.wasm.gz"
	supportFile = "wasm_exec.js"
)

func read(dir string) (p program, err error) {
	if p.support, err = os.ReadFile(filepath.Join(dir, supportFile)); err != nil {
		return p, err
	}
	p.wasm, err = os.ReadFile(filepath.Join(dir, wasmFile))
	return p, err
}

// write replaces the cached programs of other executables. The folder gets its name when it is complete.
func write(dir string, p program) error {
	base := filepath.Dir(dir)
	if err := os.MkdirAll(base, 0o755); err != nil {
		return err
	}
	part, err := os.MkdirTemp(base, "part-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(part)
	if err := (Site{wasmFile: p.wasm, supportFile: p.support}).Export(part); err != nil {
		return err
	}
	old, _ := fs.Glob(os.DirFS(base), "play-*")
	for _, name := range old {
		_ = os.RemoveAll(filepath.Join(base, name))
	}
	if err := os.Rename(part, dir); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil
}

// compile compiles internal/lab/play/wasm with the Go toolchain, and reports its progress.
func compile(ctx context.Context, report func(string)) (p program, err error) {
	source, err := sourceFolder(ctx)
	if err != nil {
		return p, err
	}
	temp, err := os.MkdirTemp("", "paxos-play-")
	if err != nil {
		return p, err
	}
	defer os.RemoveAll(temp)
	name := filepath.Join(temp, "paxos.wasm")
	if err := build(ctx, source, name, report); err != nil {
		return p, err
	}
	wasm, err := os.ReadFile(name)
	if err != nil {
		return p, err
	}
	var packed bytes.Buffer
	z, _ := gzip.NewWriterLevel(&packed, gzip.BestCompression) // a valid level
	if _, err := z.Write(wasm); err != nil {
		return p, err
	}
	if err := z.Close(); err != nil {
		return p, err
	}
	root, err := tool(ctx, source, "env", "GOROOT")
	if err != nil {
		return p, err
	}
	p.wasm = packed.Bytes()
	p.support, err = os.ReadFile(filepath.Join(strings.TrimSpace(string(root)), "lib", "wasm", supportFile))
	return p, err
}

// build writes the program to the file name.
func build(ctx context.Context, source, name string, report func(string)) error {
	stale, err := tool(ctx, source, "list", "-trimpath", "-deps", "-f", "{{if .Stale}}{{.ImportPath}}{{end}}", "./internal/lab/play/wasm")
	if err != nil {
		return err
	}
	cmd := goCommand(ctx, source, "build", "-v", "-trimpath", "-ldflags=-s -w", "-o", name, "./internal/lab/play/wasm")
	output, err := cmd.StderrPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	messages := followBuild(output, strings.Fields(string(stale)), report)
	if err := cmd.Wait(); err != nil {
		return fmt.Errorf("go build: %w: %s", err, strings.Join(messages, "\n"))
	}
	return nil
}

// buildReports is about how often a build reports its progress.
const buildReports = 10

// followBuild reads the output of "go build -v", and reports how many of the packages it has named. It returns all other lines.
func followBuild(output io.Reader, packages []string, report func(string)) (messages []string) {
	begun := 0
	for lines := bufio.NewScanner(output); lines.Scan(); {
		if !slices.Contains(packages, lines.Text()) {
			messages = append(messages, lines.Text())
			continue
		}
		begun++
		if begun%max(1, len(packages)/buildReports) == 0 {
			report(fmt.Sprintf("  package %d of %d", begun, len(packages)))
		}
	}
	return messages
}

// goCommand prepares the go command in a folder, for js/wasm. It does not ask Git for the
// version, because Git refuses a checkout that belongs to another user.
func goCommand(ctx context.Context, dir string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "GOOS=js", "GOARCH=wasm", "GOFLAGS=-buildvcs=false", "GOWORK=off")
	return cmd
}

// tool runs goCommand, and returns its output.
func tool(ctx context.Context, dir string, args ...string) ([]byte, error) {
	out, err := goCommand(ctx, dir, args...).Output()
	if failed := new(exec.ExitError); errors.As(err, &failed) {
		return nil, fmt.Errorf("go %s: %w: %s", args[0], err, bytes.TrimSpace(failed.Stderr))
	}
	return out, err
}

// errNoSource is returned if the source of the program cannot be found.
var errNoSource = errors.New("the source of this program is not where it was compiled: run it in the source folder, build it again, or use a released binary")

// sourceFolder returns the folder of this module's source: where this program was compiled, above
// the program or the working directory if that folder has moved, or else in the module cache.
func sourceFolder(ctx context.Context) (string, error) {
	_, compiled, _, _ := runtime.Caller(0)
	program, _ := os.Executable()
	working, _ := os.Getwd()
	if dir := sourceAbove(compiled, program, working); dir != "" {
		return dir, nil
	}
	info, ok := debug.ReadBuildInfo()
	if !ok || !strings.HasPrefix(info.Main.Version, "v") {
		return "", errNoSource
	}
	out, err := tool(ctx, "", "mod", "download", "-json", info.Main.Path+"@"+info.Main.Version)
	var found struct{ Dir string }
	if err != nil || json.Unmarshal(out, &found) != nil {
		return "", fmt.Errorf("%w; %s@%s cannot be downloaded", errNoSource, info.Main.Path, info.Main.Version)
	}
	return found.Dir, nil
}

// sourceAbove returns the first folder with this module's source at or above one of the paths; "": none.
func sourceAbove(paths ...string) string {
	for _, dir := range paths {
		for ; filepath.IsAbs(dir) && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
			_, noModule := os.Stat(filepath.Join(dir, "go.mod"))
			_, noProgram := os.Stat(filepath.Join(dir, "internal", "lab", "play", "wasm", "main.go"))
			if noModule == nil && noProgram == nil {
				return dir
			}
		}
	}
	return ""
}
