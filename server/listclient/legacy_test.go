package listclient

import (
	"slices"
	"strings"
	"testing"

	"paxos/server/value"
)

func TestTheLegacyListIsReadWholeOrNotAtAll(t *testing.T) {
	const body = `{"state": [7, "a\"b", {"k": 1, "k": [2]}]}`
	var got []string
	err := readState(strings.NewReader(body), func(v value.Value) { got = append(got, v.String()) })
	if want := []string{`7`, `"a\"b"`, `{"k":1,"k":[2]}`}; err != nil || !slices.Equal(got, want) {
		t.Errorf("read %q, error %v", got, err)
	}
	invalid := []string{`{"other": []}`, `{"state": "["}`, `["state", []]`, `{"state": [1 2]}`, `{"state": [1}]`}
	for n := range len(body) {
		invalid = append(invalid, body[:n])
	}
	for _, body := range invalid {
		if readState(strings.NewReader(body), func(value.Value) {}) == nil {
			t.Errorf("no error for %s", body)
		}
	}
}
