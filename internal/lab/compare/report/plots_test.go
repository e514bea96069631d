package report

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/internal/lab/compare/measure"
	"paxos/internal/lab/compare/system"
)

func TestAPlotHasOnlySustainedRates(t *testing.T) {
	lines := example().lines("host", true, p50)
	if len(lines) != 2 || len(lines[0].Points) != 2 || len(lines[1].Points) != 1 {
		t.Errorf("%+v", lines)
	}
	dir := filepath.Join(t.TempDir(), "plots")
	must(t, example().WritePlots(dir))
	for _, name := range []string{"host-servers-p50.svg", "host-servers-p99.svg"} {
		text, err := os.ReadFile(filepath.Join(dir, name))
		must(t, err)
		if svg := string(text); !strings.Contains(svg, ">ours<") || strings.Contains(svg, "NaN") {
			t.Errorf("%s:\n%s", name, svg)
		}
	}
}

// legend returns the colour of each line of a plot by its name. It fails the test if two lines share a colour.
func legend(t *testing.T, path string) map[string]string {
	t.Helper()
	svg, err := os.ReadFile(path)
	must(t, err)
	colours := map[string]string{}
	var used []string
	for _, entry := range regexp.MustCompile(`<g .* stroke="(.*?)".*>(.+)</text></g>`).FindAllStringSubmatch(string(svg), -1) {
		if slices.Contains(used, entry[1]) {
			t.Errorf("%s: %s has the colour of another line", filepath.Base(path), entry[2])
		}
		used = append(used, entry[1])
		colours[entry[2]] = entry[1]
	}
	return colours
}

// latencyPlots draws the plots of systems, and returns their directory.
func latencyPlots(t *testing.T, systems ...system.System) string {
	raw := measure.Raw{Conditions: []measure.ConditionInfo{{Condition: system.OneHost}}}
	for _, s := range systems {
		raw.Systems = append(raw.Systems, measure.SystemInfo{Name: s.Name, Server: s.Server})
		raw.Samples = append(raw.Samples, rounds(s.Name, light, time.Millisecond, 100, 100, 100)...)
	}
	dir := t.TempDir()
	must(t, Make(raw).WritePlots(dir))
	return dir
}

func TestEachSystemIsOnlyInThePlotOfItsClassAndKeepsItsOwnColour(t *testing.T) {
	all := latencyPlots(t, system.All...)
	for _, s := range system.All {
		own, other := "host-servers-p50.svg", "host-libraries-p50.svg"
		if !s.Server {
			own, other = other, own
		}
		if _, found := legend(t, filepath.Join(all, other))[s.Name]; found {
			t.Errorf("%s is in %s", s.Name, other)
		}
		together := legend(t, filepath.Join(all, own))[s.Name]
		alone := legend(t, filepath.Join(latencyPlots(t, s), own))[s.Name]
		if want := systemColours[s.Name]; want == "" || together != want || alone != want {
			t.Errorf("%s has the colour %q beside the others and %q alone, want %q from systemColours", s.Name, together, alone, want)
		}
	}
}
