package main

import (
	"testing"

	"paxos/internal/local/servers"
)

func TestEachFlagOfRetentionChangesOnlyItsLimit(t *testing.T) {
	t.Parallel()
	s := serve(t, servers.Options{Count: 1})
	c := s.largeClient()
	s.says("the list retains no values; the next one gets index 0\nretention: keep everything\n", "retention", s.File())
	s.paxos("retention", s.File(), "--bytes", "10GiB", "--age", "7d") // an empty list loses nothing
	s.appendNumbers(c, 0, 9)
	contains(t, s.paxos("retention", s.File(), "--entries", "10", "--age", "8d"), "retention: at most 10.0 GiB, 10 values, an age of 8d\n")
	contains(t, ends(t, exitUsage, "use --yes", "retention", s.File(), "--entries", "4"), "6 values, at indexes 0 to 5")
	ends(t, exitUsage, "use --yes", "retention", s.File(), "--bytes", "1GiB")
	ends(t, exitUsage, "use --yes", "retention", s.File(), "--age", "1d")
	s.says(`{"first":6,"length":10,"retention":{"max_bytes":0,"max_entries":4,"max_age_seconds":691200}}`+"\n",
		"retention", s.File(), "--entries", "4", "--bytes", "0", "--yes", "--json")

	for _, step := range []struct {
		flag, limit string
		first       uint64
	}{{"--bytes", "4", 8}, {"--age", "1s", 10}} {
		s.paxos("retention", s.File(), step.flag, step.limit, "--yes")
		s.until("the limit of "+step.flag, func() bool {
			_, first, err := c.Retention(s.ctx)
			return err == nil && first == step.first
		})
	}
}

func TestWrongUsageOfTrimAndRetentionNamesTheRemedy(t *testing.T) {
	for want, args := range map[string][]string{
		`"before" not set`:        {"trim", "servers"},
		"name one cluster":        {"trim", "--before", "1"},
		"or --config FILE":        {"retention", "servers", "--config", "paxos.conf"},
		"--key-file is only for":  {"retention", "servers", "--key-file", "key"},
		"--tls is only for":       {"retention", "--config", "paxos.conf", "--tls"},
		"such as 10GiB":           {"retention", "servers", "--bytes", "1.5G"},
		"such as 7d":              {"retention", "servers", "--age", "7"},
		"--timeout 0: want more ": {"retention", "servers", "--timeout", "0"},
	} {
		ends(t, exitUsage, want, args...)
	}
}

func TestSizesAndAgesAreParsed(t *testing.T) {
	for text, want := range map[string]sizeLimit{"0": 0, "123": 123, "10GiB": 10 << 30, "2 mib": 2 << 20, "5GB": 5e9} {
		if got := sizeLimit(1); got.Set(text) != nil || got != want {
			t.Errorf("size %q is %d, want %d", text, got, want)
		}
	}
	for text, want := range map[string]ageLimit{"0": 0, "7d": 604800, "1h30m": 5400, "1d1s": 86401, "36500d": 3153600000} {
		if got := ageLimit(1); got.Set(text) != nil || got != want || got.String() != text {
			t.Errorf("age %q is %d, want %d", text, got, want)
		}
	}
	for _, text := range []string{"", "-1", "1.5h", "d", "500ms", "1s1d", "36501d", "GiB", "99999999999TiB"} {
		if new(sizeLimit).Set(text) == nil || new(ageLimit).Set(text) == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}
