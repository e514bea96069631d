package roles

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/sys/config"
	"paxos/internal/transport/memory"
	"paxos/internal/transport/sealed"
	"paxos/protocol"
)

// keyWarnings returns what is logged about the key with these settings and this interface.
func keyWarnings(t *testing.T, s settings, loopback bool) string {
	t.Helper()
	var log bytes.Buffer
	s.log = hclog.New(&hclog.LoggerOptions{Output: &log})
	tr, err := s.seal(memory.NewNetwork(1).Join(), "eth7", loopback)
	ok(t, err)
	if _, isSealed := tr.(*sealed.Transport); isSealed != (s.secret != nil) {
		t.Errorf("with the key %q the transport is a %T", s.secret, tr)
	}
	return log.String()
}

func TestWithoutAKeyThereIsALoudWarningUnlessOnLoopback(t *testing.T) {
	keyed := settings{secret: sealed.Secret(testKey)}
	for _, quiet := range []string{keyWarnings(t, settings{}, true), keyWarnings(t, keyed, true), keyWarnings(t, keyed, false)} {
		if quiet != "" {
			t.Errorf("logged %q, want nothing", quiet)
		}
	}
	got := keyWarnings(t, settings{}, false)
	for _, want := range []string{"[WARN]", "NOT AUTHENTICATED", "--key-file", "eth7"} {
		if strings.Count(got, want) != 1 {
			t.Errorf("logged %q, want %q once", got, want)
		}
	}
}

func TestAToleranceThatCannotWorkIsRefused(t *testing.T) {
	s := settings{secret: sealed.Secret(testKey), config: config.Config{ClockTolerance: -1}}
	var f *cli.Failure
	if _, err := s.seal(memory.NewNetwork(1).Join(), "lo", true); !errors.As(err, &f) || f.Code != cli.ExitUsage {
		t.Errorf("%v", err)
	}
}

func TestTheKeyComesFromFlagEnvironmentOrConfig(t *testing.T) {
	dir := t.TempDir()
	at := func(name string) string { return filepath.Join(dir, name) }
	writeFile(t, at("c.conf"), testConfig+"key_file by-config.key\n")
	for _, name := range []string{"by-config", "by-env", "by-flag"} {
		writeFile(t, at(name+".key"), name+" and sixteen bytes")
	}
	key := func(args ...string) string {
		text, _, _ := strings.Cut(string(resolved(t, protocol.RoleClient, append(args, "--log-level", "off")...).secret), " ")
		return text
	}
	conf := []string{"--config", at("c.conf")}
	if got := key(); got != "" {
		t.Errorf("by default the key is %q", got)
	}
	if got := key(conf...); got != "by-config" {
		t.Errorf("with the config the key is %q", got)
	}
	t.Setenv(cli.EnvKeyFile, at("by-env.key"))
	if got := key(conf...); got != "by-env" {
		t.Errorf("with the environment the key is %q", got)
	}
	if got := key(append(conf, "--key-file", at("by-flag.key"))...); got != "by-flag" {
		t.Errorf("with the flag the key is %q", got)
	}
}

func TestAKeyFileThatOthersMayReadIsWarnedOf(t *testing.T) {
	path := filepath.Join(t.TempDir(), "the.key")
	writeFile(t, path, testKey)
	for mode, want := range map[os.FileMode]int{0o600: 0, 0o644: 1} {
		ok(t, os.Chmod(path, mode))
		var log bytes.Buffer
		if _, err := readSecret(nil, path, hclog.New(&hclog.LoggerOptions{Output: &log})); err != nil || strings.Count(log.String(), "chmod o=,g-w") != want {
			t.Errorf("mode %o: %v, logged %q", mode, err, &log)
		}
	}
}
