package main

import (
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"paxos/cmd/paxos/internal/cli"
)

// eachFlag calls check for all flags of all commands, including hidden ones.
func eachFlag(check func(name string, v pflag.Value)) {
	for _, cmd := range allCommands(newRoot()) {
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) { check(cmd.CommandPath()+" --"+f.Name, f.Value) })
	}
}

// The test does not select flags by their type, so that it also covers a new type of number.
func TestNoFlagReadsALeadingZeroAsOctal(t *testing.T) {
	eachFlag(func(name string, v pflag.Value) {
		// One of the two is in the range of each flag.
		for text, octal := range map[string]string{"0100": "64", "0100000": "32768"} {
			if v.Set(text) == nil && strings.Contains(v.String(), octal) {
				t.Errorf("%s %s is %s", name, text, v)
			}
		}
	})
}

func TestIntegerFlagsAreDecimalUnlessAPrefixNamesTheBase(t *testing.T) {
	count := 0
	eachFlag(func(name string, v pflag.Value) {
		kind := strings.TrimRight(v.Type(), "0123456789")
		if kind != "int" && kind != "uint" {
			return
		}
		count++
		cases := map[string]string{"0100": "100", "0_100": "100", "09": "9", "000": "0", "0": "0", "1_00": "100", "0x10": "16", "0x010": "16", "0o10": "8", "0b10": "2"}
		if kind == "int" {
			cases["-010"], cases["+010"] = "-10", "10"
		}
		for text, want := range cases {
			if err := v.Set(text); err != nil || v.String() != want {
				t.Errorf("%s %s is %s, %v; want %s", name, text, v, err, want)
			}
		}
		for _, text := range []string{"", "1.5", "01e3", "00x10", "0_", "018446744073709551616"} {
			if v.Set(text) == nil {
				t.Errorf("%s %q is accepted as %s", name, text, v)
			}
		}
	})
	if count == 0 {
		t.Error("no integer flag found")
	}
}

func TestTheVariableOfAnIntegerFlagIsDecimal(t *testing.T) {
	t.Setenv("PAXOS_PORT", "070000") // a valid port in octal
	failsWith(t, cli.ExitUsage, []string{"server", "--cluster", "none"}, "PAXOS_PORT", "out of range")
}

func TestNoFlagAcceptsNaN(t *testing.T) {
	eachFlag(func(name string, v pflag.Value) {
		if strings.HasPrefix(v.Type(), "float") && v.Set("NaN") == nil {
			t.Errorf("%s accepts NaN", name)
		}
	})
}

func TestATimeoutInSecondsTakesAUnit(t *testing.T) {
	count := 0
	eachFlag(func(name string, v pflag.Value) {
		if !strings.HasSuffix(name, " --timeout") || !strings.HasPrefix(v.Type(), "float") {
			return
		}
		count++
		for text, want := range map[string]string{"3": "3", "0": "0", "0.5": "0.5", "3s": "3", "500ms": "0.5", "1m30s": "90"} {
			if err := v.Set(text); err != nil || v.String() != want {
				t.Errorf("%s %s is %s, %v; want %s", name, text, v, err, want)
			}
		}
	})
	if count == 0 {
		t.Error("no timeout found")
	}
}
