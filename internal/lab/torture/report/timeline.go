package report

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"

	"paxos/internal/lab/history"
	"paxos/internal/lab/history/judge"
)

// maxBoxes limits the operations on a timeline, because more would slow down browsers.
const maxBoxes = 3000

// writeTimeline draws a column for each client (or process), and in it a box for
// each operation from its start to its end. The vertical axis is not linear in
// time: each start and each end has its own row, to show the order. Of a long
// history it draws only the operations around the witness, or the last ones.
func writeTimeline(w io.Writer, ops []history.Op, bands []Band, witness judge.Witness) error {
	pairs, err := history.Pairs(ops)
	if err != nil {
		return fmt.Errorf("draw a timeline: %w", err)
	}
	some := cutOut(pairs, witness)
	t := arrange(some)
	t.head("Timeline", timelineStyle)
	t.add("<h1>Timeline</h1>\n")
	t.add("<p>%d of %d operations, in the order of the history: time goes down, but not evenly. Point at one to see more.</p>\n", len(some), len(pairs))
	t.add("<p class=\"key\"><span class=\"ok\">ok</span><span class=\"fail\">fail</span><span class=\"info\">info: unknown</span></p>\n")
	if len(witness) > 0 {
		t.add("<p>Outlined in red, if it is among these: what can't be right.</p><pre>%s</pre>\n", witness.Table())
	}
	t.add("<div class=\"line\" style=\"width:%dpx;height:%dpx\">\n", leftMargin+columnWidth*len(t.columns), t.height)
	t.bands(bands)
	for i := 0; i < len(t.rows); i += 10 {
		t.add("<div class=\"tick\" style=\"top:%dpx\">%s</div>\n", rowHeight*i, fmt.Sprintf("%.4f s", seconds(t.rows[i])))
	}
	t.add(`<div class="head">`)
	for _, name := range t.columns {
		t.add(`<span style="left:%dpx">%s</span>`, t.left[name], name)
	}
	t.add("</div>\n")
	for i := range some {
		t.box(&some[i], slices.ContainsFunc(witness, func(o history.Op) bool { return o.Index == some[i].Invoke.Index }))
	}
	t.add("</div>")
	t.foot()
	if _, err := io.WriteString(w, t.String()); err != nil {
		return fmt.Errorf("draw a timeline: %w", err)
	}
	return nil
}

// cutOut returns the operations to draw.
func cutOut(pairs []history.Pair, witness judge.Witness) []history.Pair {
	if len(pairs) <= maxBoxes {
		return pairs
	}
	from := len(pairs) - maxBoxes
	if len(witness) > 0 {
		middle, _ := slices.BinarySearchFunc(pairs, witness[len(witness)/2].Index, func(p history.Pair, index int) int { return cmp.Compare(p.Invoke.Index, index) })
		from = min(max(0, middle-maxBoxes/2), from)
	}
	return pairs[from : from+maxBoxes]
}

// timeline is a page with its layout, in pixels.
type timeline struct {
	markup
	columns []string       // clients, in the order of their first operations
	left    map[string]int // left edge of each column
	row     map[int]int    // row of each entry of the history, by its position
	rows    []int64        // time of each row
	height  int
}

const (
	columnWidth = 150
	rowHeight   = 9
	leftMargin  = 70
)

func columnOf(p *history.Pair) string {
	if p.Invoke.Client != "" {
		return p.Invoke.Client
	}
	return fmt.Sprint("process ", p.Invoke.Process)
}

// arrange assigns a column to each client and a row to each start and each end.
func arrange(pairs []history.Pair) *timeline {
	t := &timeline{left: map[string]int{}, row: map[int]int{}}
	times := map[int]int64{}
	for i := range pairs {
		p := &pairs[i]
		if name := columnOf(p); t.left[name] == 0 {
			t.left[name] = leftMargin + columnWidth*len(t.columns)
			t.columns = append(t.columns, name)
		}
		times[p.Began] = p.Invoke.Time
		if p.End != nil {
			times[p.Ended] = p.End.Time
		}
	}
	for _, at := range slices.Sorted(maps.Keys(times)) {
		t.row[at] = len(t.rows)
		t.rows = append(t.rows, times[at])
	}
	t.height = rowHeight * (len(t.rows) + 2)
	return t
}

func (t *timeline) box(p *history.Pair, accused bool) {
	top, bottom, class := rowHeight*t.row[p.Began], t.height, p.Outcome().String()
	text := judge.Question(p)
	if a := judge.Answer(p); a != "nil" {
		text += ": " + a
	}
	tip := fmt.Sprintf("%d  %s  process %d %s\nfrom %.6f s", p.Invoke.Index, text, p.Invoke.Process, p.Invoke.Node, seconds(p.Invoke.Time))
	if p.End != nil {
		bottom = rowHeight * t.row[p.Ended]
		tip += fmt.Sprintf(" to %.6f s (%.3f ms)", seconds(p.End.Time), float64(p.End.Time-p.Invoke.Time)/1e6)
	}
	if accused {
		class += " accused"
	}
	t.add("<div class=\"%s\" title=\"%s\" style=\"left:%dpx;top:%dpx;height:%dpx\">%s</div>\n",
		class, tip, t.left[columnOf(p)], top, max(rowHeight, bottom-top)-1, text)
}

// bands draws the activity of the nemeses behind the operations.
func (t *timeline) bands(bands []Band) {
	kinds := kindsOf(bands)
	for _, b := range bands {
		from, _ := slices.BinarySearch(t.rows, b.From)
		to, _ := slices.BinarySearch(t.rows, b.To)
		if from == to {
			continue
		}
		text, colour := b.Kind+" "+b.Text, hue(slices.Index(kinds, b.Kind))+"38"
		t.add("<div class=\"band\" title=\"%s\" style=\"top:%dpx;height:%dpx;background:%s\">%s</div>\n", text, rowHeight*from, rowHeight*(to-from), colour, text)
	}
}

const timelineStyle = `<style>
body { font: 12px/1.3 system-ui, sans-serif; margin: 1em; color: #222; background: #fff }
.line { position: relative; margin-top: 1.5em }
.line div { position: absolute; overflow: hidden; white-space: nowrap; text-overflow: ellipsis; font-size: 8px; line-height: 8px }
.ok { background: #b7d7fb } .fail { background: #f9b9d8 } .info { background: #ffd08a }
.ok, .fail, .info { width: 142px; border-radius: 2px; padding-left: 3px; box-sizing: border-box }
.ok:hover, .fail:hover, .info:hover { outline: 1px solid #000 }
.accused { outline: 2px solid #d00; z-index: 1 }
.head { position: sticky !important; top: 0; height: 1.6em; background: #fff; z-index: 2; overflow: visible !important }
.head span { position: absolute; font-size: 12px; line-height: 1.6em; font-weight: 600 }
.tick { color: #777; left: 0; width: 64px } .band { left: 0; right: 0 }
pre { background: #f6f6f6; padding: .6em; overflow: auto } .key span { padding: 0 .6em; margin-right: .4em }
</style>`
