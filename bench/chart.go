package main

import (
	"fmt"
	"math"
	"strings"
)

// curve is the p99 of one system at each load.
type curve struct {
	name, color string
	dashed      bool
	points      []point
}

type point struct{ rate, ms float64 }

// curves returns the medians of the L rows: two curves for each stage that has any.
func (b *bench) curves(stages []stage) (all []curve) {
	for _, s := range stages {
		_, where, _ := strings.Cut(s.name, ", ")
		ours, theirs := curve{name: "galgo, " + where, color: "#0b62a4", dashed: len(all) > 0}, curve{name: "Kafka, " + where, color: "#b4491c", dashed: len(all) > 0}
		for _, r := range s.rows {
			if res := b.results[r.id]; r.ours.kind == sendToRead && res != nil && len(res.pairs) > 0 {
				l := lineOf(r, res, func(s sample) float64 { return s.p99 }, nil)
				ours.points = append(ours.points, point{float64(r.ours.rate), l.ours.value})
				theirs.points = append(theirs.points, point{float64(r.ours.rate), l.theirs.value})
			}
		}
		if len(ours.points) > 0 {
			all = append(all, ours, theirs)
		}
	}
	return all
}

// axis maps the powers of ten from least to most onto the pixels from..to.
type axis struct{ least, most, from, to float64 }

func (a *axis) include(v float64) {
	a.least, a.most = min(a.least, math.Floor(math.Log10(v))), max(a.most, math.Ceil(math.Log10(v)))
}

func (a *axis) at(v float64) float64 {
	return a.from + (a.to-a.from)*(math.Log10(v)-a.least)/max(a.most-a.least, 1)
}

// chart draws latency against load as SVG, with logarithmic axes.
func chart(curves []curve) string {
	x, y := axis{math.MaxInt, math.MinInt, 60, 470}, axis{math.MaxInt, math.MinInt, 250, 30}
	for _, c := range curves {
		for _, p := range c.points {
			x.include(p.rate)
			y.include(p.ms)
		}
	}
	var svg strings.Builder
	add := func(format string, args ...any) { fmt.Fprintf(&svg, format+"\n", args...) }
	add(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 640 295" width="640" font-family="sans-serif" font-size="12">`)
	add(`<rect width="640" height="295" fill="white"/><text x="10" y="16">p99 from send to read, in ms</text><text x="265" y="287" text-anchor="middle">records a second</text>`)
	for power := x.least; power <= x.most; power++ {
		v := math.Pow(10, power)
		add(`<path d="M%.0f %.0fV%.0f" stroke="#ddd"/><text x="%.0[1]f" y="268" text-anchor="middle">%.0[4]f</text>`, x.at(v), y.from, y.to, v)
	}
	for power := y.least; power <= y.most; power++ {
		v := math.Pow(10, power)
		add(`<path d="M%.0f %.0fH%.0f" stroke="#ddd"/><text x="52" y="%.0[2]f" dy="4" text-anchor="end">%[4]g</text>`, x.from, y.at(v), x.to, v)
	}
	for i, c := range curves {
		path, dashes := "", "none"
		for _, p := range c.points {
			path += fmt.Sprintf(" %.0f %.0f", x.at(p.rate), y.at(p.ms))
			add(`<circle cx="%.0f" cy="%.0f" r="3" fill="%s"/>`, x.at(p.rate), y.at(p.ms), c.color)
		}
		if c.dashed {
			dashes = "6 4"
		}
		add(`<path d="M%s M490 %dh30" fill="none" stroke="%s" stroke-width="2" stroke-dasharray="%s"/><text x="528" y="%[2]d" dy="4">%[5]s</text>`, path, 40+22*i, c.color, dashes, c.name)
	}
	add(`</svg>`)
	return svg.String()
}
