package report

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAPlotHasOnlySustainedRates(t *testing.T) {
	lines := example().lines("host", p50)
	if len(lines) != 2 || len(lines[0].Points) != 2 || len(lines[1].Points) != 1 {
		t.Errorf("%+v", lines)
	}
	dir := filepath.Join(t.TempDir(), "plots")
	must(t, example().WritePlots(dir))
	for _, name := range []string{"host-p50.svg", "host-p99.svg"} {
		text, err := os.ReadFile(filepath.Join(dir, name))
		must(t, err)
		if svg := string(text); !strings.Contains(svg, "ours (server)") || strings.Contains(svg, "NaN") {
			t.Errorf("%s:\n%s", name, svg)
		}
	}
}
