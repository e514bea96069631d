package lab

import (
	"encoding/json"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"paxos/internal/lab/play"
)

func TestTheAddressOfASeedHasItsRun(t *testing.T) {
	var f playFlags
	cmd := &cobra.Command{}
	f.run.register(cmd)
	ok(t, cmd.ParseFlags([]string{"--seed", "7", "--shape", "servers", "--faults", "crash"}))
	fragment, err := f.fragment(cmd)
	ok(t, err)
	text, err := url.PathUnescape(strings.TrimPrefix(fragment, "#run="))
	ok(t, err)
	var setup play.Setup
	ok(t, json.Unmarshal([]byte(text), &setup))
	if setup.Seed != 7 || setup.Simulator == nil || setup.Simulator.Shape != "servers" || !slices.Equal(setup.Simulator.Faults, []string{"crash"}) {
		t.Errorf("the address ends with %s", fragment)
	}
}
