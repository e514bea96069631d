package chart

import "cmp"

// Line is a named line of Linear or LogLog.
type Line struct {
	Name   string
	Points []Point
	Colour string // as in SVG
}

// Linear returns a chart of lines whose axes are linear, and begin at 0.
func Linear(title, unit, across string, lines []Line) *Chart {
	c := New(title, unit, across, 0)
	for _, l := range lines {
		for _, p := range l.Points {
			c.MaxX = max(c.MaxX, p.X)
			c.MaxY = max(c.MaxY, 1.1*p.Y)
		}
	}
	// An axis without a length has no positions.
	c.MaxX = cmp.Or(c.MaxX, 1)
	c.MaxY = cmp.Or(c.MaxY, 1)
	c.AddGrid(Ticks(0, c.MaxY))
	for _, l := range lines {
		c.AddLine(l.Points, l.Name, l.Colour, "none")
	}
	return c
}
