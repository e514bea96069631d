package report

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"path/filepath"
	"slices"
	"strings"

	"paxos/internal/lab/bench/chart"
	"paxos/internal/lab/history"
	"paxos/internal/lab/history/judge"
	"paxos/internal/sys/system"
)

// Files that this package writes to a run's folder.
const (
	latencyFile  = "latency.svg"
	rateFile     = "rate.svg"
	timelineFile = "timeline.html"
)

// Other files of a run's folder.
const (
	ConfigFile    = "config.json"
	HistoryFile   = "history.edn"
	ElleFile      = "elle.edn"
	VerdictFile   = "verdict.json"
	NemesisFile   = "nemesis.json"
	PorcupineFile = "porcupine.html"
	LogsFolder    = "logs"
)

// Write writes the plots and the timeline of a history to an existing folder.
// The timeline highlights the witness, if there is one.
func Write(dir string, ops []history.Op, bands []Band, witness judge.Witness) error {
	points, err := pointsOf(ops)
	if err != nil {
		return err
	}
	return errors.Join(
		system.WriteFile(filepath.Join(dir, latencyFile), func(w io.Writer) error { return writeLatency(w, points, bands) }),
		system.WriteFile(filepath.Join(dir, rateFile), func(w io.Writer) error { return writeRate(w, points, bands) }),
		system.WriteFile(filepath.Join(dir, timelineFile), func(w io.Writer) error { return writeTimeline(w, ops, bands, witness) }),
	)
}

// newChart returns a chart whose time axis covers all points and bands.
func newChart(title, unit string, points []point, bands []Band) *chart.Chart {
	longest := 1e-3
	for _, o := range points {
		longest = max(longest, seconds(o.at+o.took))
	}
	for _, b := range bands {
		longest = max(longest, seconds(b.To))
	}
	return chart.New(title, unit, "time (s)", longest)
}

// Band is a period in which a nemesis was active.
type Band struct {
	Kind string `json:"kind"`
	From int64  `json:"from"` // nanoseconds since the start of the run
	To   int64  `json:"to"`
	Text string `json:"text"` // description of the fault
}

// BandsOf returns the periods of the faults in a history. Each is from an operation :start-KIND
// of the nemesis (or :start) to its last :stop-KIND (:stop), or to the end of the history.
func BandsOf(ops []history.Op) (bands []Band) {
	open := map[string]int{} // current band of each kind
	// A second :stop-KIND extends the last band of a kind, because healing is complete only then.
	closed := map[string]int{}
	for i := range ops {
		o := &ops[i]
		deed, kind, _ := strings.Cut(string(o.F), "-")
		kind = cmp.Or(kind, "nemesis")
		at, isOpen := open[kind]
		switch {
		case o.ByClient():
		case deed == "start" && !isOpen:
			open[kind] = len(bands)
			delete(closed, kind)
			bands = append(bands, Band{Kind: kind, From: o.Time, To: ops[len(ops)-1].Time, Text: textOf(o.Value)})
		case deed == "start":
			bands[at].Text = textOf(o.Value)
		case deed == "stop" && isOpen:
			bands[at].To, closed[kind] = o.Time, at
			delete(open, kind)
		case deed == "stop":
			if last, ok := closed[kind]; ok {
				bands[last].To = o.Time
			}
		}
	}
	return bands
}

func textOf(v any) string {
	switch v := v.(type) {
	case nil:
		return ""
	case string:
		return v
	}
	return judge.Brief(v)
}

// kindsOf returns the kinds of bands in the order of their first occurrence.
func kindsOf(bands []Band) (kinds []string) {
	for _, b := range bands {
		if !slices.Contains(kinds, b.Kind) {
			kinds = append(kinds, b.Kind)
		}
	}
	return kinds
}

// hues are the colours of the kinds. They repeat if there are more kinds.
var hues = []string{"#e45756", "#4ba3a0", "#e0b000", "#b279a2", "#ff8a95", "#9d755d", "#54a24b", "#79706e"}

func hue(i int) string { return hues[i%len(hues)] }

// addBands draws each band twice: pale over the full height, and as a strip at
// the top, with one row per kind so that overlapping bands can be distinguished.
func addBands(c *chart.Chart, bands []Band) {
	const strip = 13
	for lane, kind := range kindsOf(bands) {
		for _, b := range bands {
			if b.Kind != kind {
				continue
			}
			from := c.X(seconds(b.From))
			wide := max(c.X(seconds(b.To))-from, 1)
			c.Add(`<g fill="%s"><title>%s</title>`, hue(lane), chart.Escape(b.Kind+" "+b.Text))
			c.Add(`<rect x="%.1f" y="%d" width="%.1f" height="%d" opacity="0.14"/>`, from, chart.Top, wide, chart.Bottom-chart.Top)
			c.Add(`<rect x="%.1f" y="%d" width="%.1f" height="%d" opacity="0.8"/>`, from, chart.Top+strip*lane, wide, strip-1)
			c.Add(`<text x="%.1f" y="%d" font-size="10" fill="#111">%s</text></g>`+"\n", from+2, chart.Top+strip*lane+10, chart.Escape(label(b.Text, wide)))
		}
		c.AddLegend(kind, fmt.Sprintf(`<g fill="%s"><rect y="-7" width="22" height="14" opacity="0.14"/><rect y="-7" width="22" height="5" opacity="0.8"/></g>`, hue(lane)))
	}
}

// label returns the text of a band if it fits a width in pixels. Otherwise it returns the
// part after "the leader, " or the like, which names the members, and cuts that.
func label(text string, width float64) string {
	room := int(width-3) / 5
	if _, members, ok := strings.Cut(text, ", "); ok && len(text) > room {
		text = members
	}
	if len(text) <= room {
		return text
	}
	if room < 3 {
		return ""
	}
	return fmt.Sprintf("%.*s…", room-1, text)
}

func seconds(nanoseconds int64) float64 { return float64(nanoseconds) / 1e9 }

// point is a completed operation of a client.
type point struct {
	f       history.F
	outcome history.Type
	at      int64 // time of the invocation, in nanoseconds
	took    int64 // duration in nanoseconds
}

func pointsOf(ops []history.Op) ([]point, error) {
	pairs, err := history.Pairs(ops)
	if err != nil {
		return nil, fmt.Errorf("draw a history: %w", err)
	}
	var points []point
	for i := range pairs {
		if p := &pairs[i]; p.End != nil {
			points = append(points, point{p.Invoke.F, p.End.Kind(), p.Invoke.Time, max(0, p.End.Time-p.Invoke.Time)})
		}
	}
	return points, nil
}

// outcomes are listed in drawing order, the rare ones last and thus on top. The
// shapes are SVG paths relative to the point.
var outcomes = []struct {
	of                  history.Type
	name, colour, shape string
}{
	{history.OK, "ok", "#3b7dd8", "m-1-1h2v2h-2z"},
	{history.Refused, "refused", "#2c8f4f", "m-2-2h4v4h-4z"},
	{history.Fail, "fail", "#d6278c", "m0-3l3 3l-3 3l-3-3z"},
	{history.Info, "info (unknown)", "#f28e1c", "m0-3.2l3.1 5.4h-6.2z"},
}

// shortest is the minimum latency drawn, in seconds, because a logarithmic axis has no zero.
const shortest = 1e-6

func writeLatency(w io.Writer, points []point, bands []Band) error {
	c := newChart("Latency of each operation, by outcome", "latency", points, bands)
	c.MinY, c.MaxY, c.Log = rangeOf(points)
	addBands(c, bands)
	c.AddGrid(chart.LogTicks(c.MinY, c.MaxY, latencyText))
	for _, o := range outcomes {
		some := slices.DeleteFunc(slices.Clone(points), func(p point) bool { return p.outcome != o.of })
		if len(some) > 0 {
			addDots(c, some, o.colour, o.shape)
			c.AddLegend(fmt.Sprintf("%s: %d", o.name, len(some)), fmt.Sprintf(`<path transform="translate(11,0) scale(1.6)" fill="%s" d="M0 0%s"/>`, o.colour, o.shape))
		}
	}
	return c.WriteSVG(w)
}

// rangeOf returns the powers of ten that enclose all latencies.
func rangeOf(points []point) (low, high float64, log bool) {
	if len(points) == 0 {
		return 1e-3, 1, true
	}
	low, high = math.Inf(1), shortest
	for _, o := range points {
		s := max(shortest, seconds(o.took))
		low, high = min(low, s), max(high, s)
	}
	return chart.PowerOfTen(low, math.Floor), chart.PowerOfTen(high*1.01, math.Ceil), true
}

func latencyText(s float64) string {
	switch {
	case s < 0.9e-3:
		return fmt.Sprintf("%.0f µs", s*1e6)
	case s < 0.9:
		return fmt.Sprintf("%.0f ms", s*1e3)
	}
	return fmt.Sprintf("%.0f s", s)
}

// addDots draws points as one path. It omits points that others would hide,
// which keeps the drawing of 100,000 operations small.
func addDots(c *chart.Chart, points []point, colour, shape string) {
	const cell = 2.0 // pixels
	drawn := make(map[[2]int]bool)
	c.Add(`<path fill="%s" d="`, colour)
	for _, o := range points {
		x, y := c.X(seconds(o.at)), c.Y(max(shortest, seconds(o.took)))
		if key := [2]int{int(x / cell), int(y / cell)}; !drawn[key] {
			drawn[key] = true
			c.Add("M%.1f %.1f%s", x, y, shape)
		}
	}
	c.Add("\"/>\n")
}

// series identifies the operations with one function and outcome.
type series struct {
	f       history.F
	outcome history.Type
}

var (
	rateColours = []string{"#3b7dd8", "#2c8f4f", "#7b4fb5", "#8c564b"}
	rateDashes  = map[history.Type]string{history.OK: "none", history.Refused: "8 3 2 3", history.Fail: "2 3", history.Info: "8 4"}
)

// buckets is the approximate number of intervals in the rate plot.
const buckets = 60

func writeRate(w io.Writer, points []point, bands []Band) error {
	c := newChart("Operations that ended, by what they do and how they ended", "operations a second", points, bands)
	rates := ratesOf(points, max(0.05, chart.RoundUp(c.MaxX/buckets)), c.MaxX)
	c.MaxY = 1
	for _, line := range rates {
		for _, p := range line {
			c.MaxY = max(c.MaxY, 1.08*p.Y)
		}
	}
	addBands(c, bands)
	c.AddGrid(chart.Ticks(0, c.MaxY))
	colours := map[history.F]string{}
	// Sort successful operations first.
	order := func(a, b series) int { return cmp.Or(cmp.Compare(a.outcome, b.outcome), cmp.Compare(a.f, b.f)) }
	for _, s := range slices.SortedFunc(maps.Keys(rates), order) {
		if _, has := colours[s.f]; !has {
			colours[s.f] = rateColours[len(colours)%len(rateColours)]
		}
		c.AddLine(rates[s], fmt.Sprintf("%s %v", s.f, s.outcome), colours[s.f], rateDashes[s.outcome])
	}
	return c.WriteSVG(w)
}

// ratesOf returns the operations per second for each interval. The last interval
// has 0.5 to 1.5 times the length of the others.
func ratesOf(points []point, size, longest float64) map[series][]chart.Point {
	count := max(1, int(math.Round(longest/size)))
	length := func(part int) float64 {
		if part == count-1 {
			return longest - float64(part)*size
		}
		return size
	}
	rates := make(map[series][]chart.Point)
	for _, o := range points {
		s := series{o.f, o.outcome}
		if rates[s] == nil {
			rates[s] = make([]chart.Point, count)
			for i := range rates[s] {
				rates[s][i].X = float64(i)*size + length(i)/2
			}
		}
		part := min(int(seconds(o.at+o.took)/size), count-1)
		rates[s][part].Y += 1 / length(part)
	}
	return rates
}
