package torture

import (
	"strings"
	"testing"
)

func TestASurvivorsListMayOnlyGrowByValuesOfClients(t *testing.T) {
	for want, after := range map[string][]int64{
		"":                         {1, 2, 3},
		"index 0 has":              {foreignValue, foreignValue},
		"index 2 has":              {1, 2, foreignValue},
		"has 1 value, and had 2":   {1},
		"index 0 has 2, and had 1": {2, 1},
	} {
		if err := keepsList([]int64{1, 2}, after); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%v: %v, want %q", after, err, want)
		}
	}
}
