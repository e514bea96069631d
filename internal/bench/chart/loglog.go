package chart

import (
	"math"
	"strconv"
)

// Line is a named line of LogLog.
type Line struct {
	Name   string
	Points []Point
	Dashed bool
}

// palette has the colours of the lines of LogLog.
var palette = []string{
	"#1565c0", "#5aa9e6", "#00897b", "#6a1b9a", "#b0712a", "#c9a227", "#8d99ae", "#c2607c",
	"#555555", "#6b8e5a", "#c62828", "#e8703a", "#7b4a3a", "#d81bc0", "#7cb800",
}

// LogLog returns a chart of lines whose axes are logarithmic, and cover whole decades.
// A point that is not positive is drawn on the axis.
func LogLog(title, unit, across string, lines []Line) *Chart {
	var xs, ys []float64
	for _, l := range lines {
		for _, p := range l.Points {
			xs, ys = append(xs, p.X), append(ys, p.Y)
		}
	}
	c := New(title, unit, across, 0)
	c.minX, c.MaxX = decades(xs)
	c.MinY, c.MaxY = decades(ys)
	c.Log = true
	c.AddGrid(decadeTicks(c.MinY, c.MaxY))
	for i, l := range lines {
		colour, dashes := palette[i%len(palette)], "none"
		if l.Dashed {
			dashes = "6 3"
		}
		c.AddLine(l.Points, l.Name, colour, dashes)
		for _, p := range l.Points {
			c.Add(`<circle cx="%.1f" cy="%.1f" r="3" fill="%s"/>`, c.X(p.X), c.Y(p.Y), colour)
		}
	}
	return c
}

// decades returns two different powers of ten that enclose the positive values.
func decades(values []float64) (low, high float64) {
	low = math.Inf(1)
	for _, v := range values {
		if v > 0 {
			low, high = min(low, v), max(high, v)
		}
	}
	if high == 0 {
		return 1, 10
	}
	low = PowerOfTen(low, math.Floor)
	return low, max(PowerOfTen(high, math.Ceil), 10*low)
}

func decadeTicks(low, high float64) []Tick {
	return LogTicks(low, high, func(v float64) string { return strconv.FormatFloat(v, 'f', -1, 32) })
}

// LogTicks returns labelled ticks at the powers of ten from low to high, and minor ticks between them.
func LogTicks(low, high float64, label func(float64) string) (all []Tick) {
	for v := low; v <= high*1.001; v *= 10 {
		all = append(all, Tick{At: v, Label: label(v)})
		for i := 2; i < 10 && v*float64(i) < high; i++ {
			all = append(all, Tick{At: v * float64(i)})
		}
	}
	return all
}
