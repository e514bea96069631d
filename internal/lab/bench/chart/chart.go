package chart

import (
	"fmt"
	"html"
	"io"
	"math"
	"slices"
	"strings"
)

// Layout of a chart, in pixels. The legend is to the right of the axes, where it hides nothing.
const (
	width, height = 1200, 460
	Left, Right   = 84, 950
	Top, Bottom   = 44, 408
	legendLeft    = Right + 24
	legendLine    = 21
)

// Chart is a drawing over time, or over another quantity that
// grows from 0. Elements added later cover earlier ones.
type Chart struct {
	title, xLabel, yLabel string
	MaxX                  float64 // end of the horizontal axis
	MinY, MaxY            float64 // range of the vertical axis
	Log                   bool    // the vertical axis is logarithmic

	minX    float64 // start of the horizontal axis if it is logarithmic, else 0
	text    strings.Builder
	legends int
}

// New returns a chart. unit labels the vertical axis,
// across the horizontal one, which ends at longest.
func New(title, unit, across string, longest float64) *Chart {
	return &Chart{title: title, yLabel: unit, xLabel: across, MaxX: longest}
}

// Add appends formatted SVG.
func (c *Chart) Add(format string, args ...any) { fmt.Fprintf(&c.text, format, args...) }

// Escape escapes text for use in SVG.
func Escape(text string) string { return html.EscapeString(text) }

// X returns the horizontal position of a value, in pixels.
func (c *Chart) X(value float64) float64 {
	part := value / c.MaxX
	if c.minX > 0 {
		part = math.Log(value/c.minX) / math.Log(c.MaxX/c.minX)
	}
	return Left + (Right-Left)*min(max(part, 0), 1)
}

// Y returns the vertical position of a value, in pixels.
func (c *Chart) Y(value float64) float64 {
	part := (value - c.MinY) / (c.MaxY - c.MinY)
	if c.Log {
		part = math.Log(value/c.MinY) / math.Log(c.MaxY/c.MinY)
	}
	return Bottom - (Bottom-Top)*min(max(part, 0), 1)
}

// AddLegend adds a line to the legend. picture is SVG, 22
// pixels wide, with the middle of the line at y = 0.
func (c *Chart) AddLegend(what, picture string) {
	y := Top + 10 + legendLine*c.legends
	c.Add(`<g transform="translate(%d,%d)">%s<text x="30" y="4">%s</text></g>`+"\n", legendLeft, y, picture, Escape(what))
	c.legends++
}

// Tick is a line of the grid. Without a label it is only a mark on the axis.
type Tick struct {
	At    float64
	Label string
}

// AddGrid draws both axes. values are the ticks of the vertical one.
func (c *Chart) AddGrid(values []Tick) {
	const line = `<path d="M%.1f %.1fL%.1f %.1f" stroke="%s" stroke-width="%s"/>`
	across := Ticks(0, c.MaxX)
	if c.minX > 0 {
		across = slices.DeleteFunc(decadeTicks(c.minX, c.MaxX), func(t Tick) bool { return t.Label == "" })
	}
	for _, t := range across {
		x := c.X(t.At)
		c.Add(line, x, float64(Top), x, float64(Bottom), "#000", `0.5" opacity="0.18`)
		c.Add(`<text x="%.1f" y="%d" text-anchor="middle">%s</text>`+"\n", x, Bottom+18, t.Label)
	}
	for _, t := range values {
		y := c.Y(t.At)
		if t.Label == "" {
			c.Add(line+"\n", float64(Left-4), y, float64(Left), y, "#777", "0.7")
			continue
		}
		c.Add(line, float64(Left), y, float64(Right), y, "#000", `0.5" opacity="0.18`)
		c.Add(`<text x="%d" y="%.1f" text-anchor="end">%s</text>`+"\n", Left-8, y+4, t.Label)
	}
	c.Add(`<path d="M%d %dV%dH%d" fill="none" stroke="#333"/>`+"\n", Left, Top, Bottom, Right)
}

// Ticks returns about ten ticks at round numbers from low to high.
func Ticks(low, high float64) (all []Tick) {
	step := RoundUp((high - low) / 10)
	for i := math.Ceil(low / step); i*step <= high*1.000001; i++ {
		all = append(all, Tick{i * step, fmt.Sprintf("%.6g", i*step)})
	}
	return all
}

// RoundUp rounds v up to 1, 2 or 5 times a power of ten.
func RoundUp(v float64) float64 {
	ten := PowerOfTen(v, math.Floor)
	for _, factor := range []float64{1, 2, 5} {
		if ten*factor >= v*0.999999 {
			return ten * factor
		}
	}
	return ten * 10
}

// PowerOfTen rounds v to a power of ten; round rounds the exponent.
func PowerOfTen(v float64, round func(float64) float64) float64 {
	return math.Pow(10, round(math.Log10(v)))
}

// WriteSVG writes the chart as a standalone SVG file.
func (c *Chart) WriteSVG(w io.Writer) error {
	_, err := fmt.Fprintf(w, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" width="%d" height="%d" font-family="system-ui, Helvetica, Arial, sans-serif" font-size="12.5" fill="#222">
<rect width="%d" height="%d" fill="#fff"/>
<text x="%d" y="24" font-size="17" text-anchor="middle">%s</text>
<text x="%d" y="%d" text-anchor="middle">%s</text>
<text transform="translate(20,%d) rotate(-90)" text-anchor="middle">%s</text>
%s</svg>
`, width, height, width, height, width, height, (Left+Right)/2, Escape(c.title), (Left+Right)/2, height-12, Escape(c.xLabel), (Top+Bottom)/2, Escape(c.yLabel), c.text.String())
	return err
}

// Point is a point of a line, in the units of the axes.
type Point struct{ X, Y float64 }

// AddLine draws a line and adds it to the legend. dashes
// is SVG's stroke-dasharray; "none" draws a solid line.
func (c *Chart) AddLine(line []Point, name, colour, dashes string) {
	var path strings.Builder
	for i, p := range line {
		step := "L"
		if i == 0 {
			step = "M"
		}
		fmt.Fprintf(&path, "%s%.1f %.1f", step, c.X(p.X), c.Y(p.Y))
	}
	const style = `<path fill="none" stroke="%s" stroke-width="1.8" stroke-dasharray="%s" d="%s"/>`
	c.Add(style+"\n", colour, dashes, path.String())
	c.AddLegend(name, fmt.Sprintf(style, colour, dashes, "M0 0H22"))
}
