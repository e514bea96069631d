package chart

import (
	"math"
	"strconv"
)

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
	for _, l := range lines {
		c.AddLine(l.Points, l.Name, l.Colour, "none")
		for _, p := range l.Points {
			c.Add(`<circle cx="%.1f" cy="%.1f" r="3" fill="%s"/>`, c.X(p.X), c.Y(p.Y), l.Colour)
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

// decadeTicks returns ticks with labels at 1, 2 and 5 times each power of ten.
func decadeTicks(low, high float64) []Tick {
	label := func(v float64) string { return strconv.FormatFloat(v, 'f', -1, 32) }
	all := LogTicks(low, high, label)
	for i, t := range all {
		if step := i % 9; step == 1 || step == 4 { // a decade has 9 ticks
			all[i].Label = label(t.At)
		}
	}
	return all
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
