package ailment

import (
	"cmp"
	"os"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"paxos/internal/lab/testutil/ensure"
)

func TestTheAlertsAreThoseOfTheManual(t *testing.T) {
	type rule struct {
		Alert, Expr, For string
	}
	var file struct{ Groups []struct{ Rules []rule } }
	text, err := os.ReadFile("../../../docs/operations/alerts.yaml")
	ensure.NoError(t, err)
	ensure.NoError(t, yaml.Unmarshal(text, &file))
	rules := map[string]rule{}
	for _, group := range file.Groups {
		for _, r := range group.Rules {
			rules[r.Alert] = r
		}
	}
	for _, a := range alerts() {
		r := rules[a.name]
		words := strings.FieldsFunc(a.series, func(c rune) bool { return strings.ContainsRune(`{="}`, c) })
		if cmp.Or(r.For, "0s") != a.pending.String() || slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(r.Expr, word) }) {
			t.Errorf("%s must fire on %s after %v, but is %+v", a.name, a.series, a.pending, r)
		}
	}
}
