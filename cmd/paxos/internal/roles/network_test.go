package roles

import (
	"errors"
	"os"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/sys/platform"
	"paxos/internal/transport"
	"paxos/internal/transport/memory"
	"paxos/protocol"
)

const localPeers = "cluster c\nproposers 127.0.0.1:6001\nacceptors 127.0.0.1:7001 127.0.0.1:7002 127.0.0.2:7003\n"

// setting is a config file, with variables and flags, each separated by spaces.
type setting struct{ config, env, flags string }

func (s setting) with(more setting) setting {
	return setting{s.config + more.config, s.env + " " + more.env, s.flags + " " + more.flags}
}

// resolve returns the settings of a client in a folder that has the key file the.key. It opens no socket.
func (s setting) resolve(t *testing.T) (settings, error) {
	t.Helper()
	t.Chdir(t.TempDir())
	ok(t, os.WriteFile("the.key", []byte(testKey), 0o600))
	writeFile(t, "c.conf", s.config)
	for variable := range strings.FieldsSeq(s.env) {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
	return resolveArgs(t, protocol.RoleClient, strings.Fields("--config c.conf "+s.flags)...)
}

var (
	keys      = map[string]setting{"flag": {flags: "--key-file the.key"}, "variable": {env: "PAXOS_KEY_FILE=the.key"}, "config": {config: "key_file the.key\n"}}
	insecures = map[string]setting{"flag": {flags: "--insecure"}, "variable": {env: "PAXOS_INSECURE=1"}}
	keyless   = map[string]setting{
		"nothing":        {},
		"empty variable": {env: "PAXOS_INSECURE="},
		"false variable": {env: "PAXOS_INSECURE=false"},
		"false flag":     {env: "PAXOS_INSECURE=true", flags: "--insecure=false"},
	}
)

func each(t *testing.T, kind string, all map[string]setting, test func(*testing.T, setting)) {
	for name, s := range all {
		t.Run(kind+" "+name, func(t *testing.T) { test(t, s) })
	}
}

func TestOnlyAKeyOrInsecureLeadsBeyondLoopback(t *testing.T) {
	each(t, "beyond by", map[string]setting{
		"flag":          {config: testConfig, flags: "--interface eth7"},
		"variable":      {config: testConfig, env: "PAXOS_INTERFACE=eth7"},
		"config":        {config: testConfig + "interface eth7\n"},
		"proposer":      {config: strings.Replace(localPeers, "127.0.0.1:6001", "192.0.2.1:6001", 1)},
		"last acceptor": {config: strings.Replace(localPeers, "127.0.0.2", "192.0.2.1", 1)},
		"learner":       {config: localPeers + "learners 192.0.2.1:8001\n"},
	}, func(t *testing.T, beyond setting) {
		each(t, "keyless with", keyless, func(t *testing.T, s setting) {
			_, err := beyond.with(s).resolve(t)
			if f, is := errors.AsType[*cli.Failure](err); !is || f.Code != cli.ExitUsage || !errors.Is(err, platform.ErrExposed) {
				t.Fatalf("got %v, want a refusal", err)
			}
			for _, wayOut := range []string{"paxos keygen", "--key-file", "--insecure", "stay on this host"} {
				if !strings.Contains(err.Error(), wayOut) {
					t.Errorf("%q does not name %q", err, wayOut)
				}
			}
		})
		accepted := func(t *testing.T, s setting) {
			_, err := beyond.with(s).resolve(t)
			ok(t, err)
		}
		each(t, "key by", keys, accepted)
		each(t, "insecure by", insecures, accepted)
	})
}

func TestTheInterfaceOfTheHarnessYieldsToEverySetting(t *testing.T) {
	harness := setting{env: "PAXOS_INSECURE=true", flags: "--default-interface lo"}
	for name, c := range map[string]struct {
		setting
		want string
	}{
		"nothing named":            {setting{config: testConfig}, "lo"},
		"with a key":               {setting{config: testConfig + "key_file the.key\n"}, "lo"},
		"in a comment":             {setting{config: testConfig + "# interface eth7\n"}, "lo"},
		"by the flag":              {setting{config: testConfig, flags: "--interface eth7"}, "eth7"},
		"by the environment":       {setting{config: testConfig, env: "PAXOS_INTERFACE=eth7"}, "eth7"},
		"by the config":            {setting{config: testConfig + "\tinterface eth7"}, "eth7"},
		"behind a byte-order mark": {setting{config: "\uFEFFinterface eth7\n" + testConfig}, "eth7"},
		"in UTF-16":                {setting{config: "\xFF\xFE" + strings.Join(strings.Split(testConfig+"interface eth7\r\n", ""), "\x00") + "\x00"}, "eth7"},
		"with CR as line ends":     {setting{config: strings.ReplaceAll(testConfig+"interface eth7\n", "\n", "\r")}, "eth7"},
	} {
		t.Run(name, func(t *testing.T) {
			if got, err := harness.with(c.setting).resolve(t); err != nil || got.config.Interface != c.want {
				t.Errorf("interface %q, %v; want %q", got.config.Interface, err, c.want)
			}
		})
	}
}

func TestTheDefaultInterfaceIsLoopbackOnlyWithoutAKey(t *testing.T) {
	uses := func(config, want string) func(*testing.T, setting) {
		return func(t *testing.T, s setting) {
			if got, err := (setting{config: config}).with(s).resolve(t); err != nil || got.config.Interface != want {
				t.Errorf("interface %q, %v; want %q", got.config.Interface, err, want)
			}
		}
	}
	each(t, "keyless with", keyless, uses(testConfig, "lo"))
	each(t, "local peers, keyless with", keyless, uses(localPeers, "lo"))
	each(t, "key by", keys, uses(testConfig, ""))
	each(t, "insecure by", insecures, uses(testConfig, ""))
}

func TestInsecureNeverTurnsAKeyOff(t *testing.T) {
	each(t, "key by", keys, func(t *testing.T, key setting) {
		if s, err := (setting{config: testConfig, flags: "--insecure"}).with(key).resolve(t); err != nil || string(s.secret) != testKey {
			t.Errorf("the key is %q, %v", s.secret, err)
		}
	})
}

func TestAnUnclearProtectionIsAnError(t *testing.T) {
	for want, s := range map[string]setting{
		"PAXOS_KEY_FILE is empty": {config: "key_file the.key\n", env: "PAXOS_KEY_FILE=", flags: "--insecure"},
		"PAXOS_INSECURE":          {env: "PAXOS_INSECURE=no"},
		`unknown key "insecure"`:  {config: "insecure true\n"},
	} {
		t.Run(want, func(t *testing.T) {
			_, err := setting{config: testConfig}.with(s).resolve(t)
			if f, is := errors.AsType[*cli.Failure](err); !is || f.Code != cli.ExitUsage || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v", err)
			}
		})
	}
}

func TestTheDescriptionOfALinkHasTheLastSendError(t *testing.T) {
	l := link{transport: memory.NewNetwork(1).Join(), iface: "eth7"}
	if got := l.describe(); got != "interface eth7" {
		t.Errorf("at the start: %q", got)
	}
	l.transport.Send([]transport.Datagram{{Data: make([]byte, memory.MaxDatagram+1)}})
	if got, want := l.describe(), "interface eth7; last send error: "+l.transport.Stats().LastSendError.Error(); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
