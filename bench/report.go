package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// report prints a table for each contender that galgo was compared with, and one for the rows in which it ran alone.
func report(out io.Writer, results []result) {
	var peers, notes []string
	lines := map[string][]string{}
	add := func(peer string, r result, sides ...side) {
		if lines[peer] == nil {
			peers = append(peers, peer)
		}
		lines[peer] = append(lines[peer], r.lines(sides)...)
	}
	for _, r := range results {
		if len(r.sides) == 1 {
			add("", r, r.sides[0])
		}
		for _, peer := range r.sides[1:] {
			add(peer.name, r, r.sides[0], peer)
		}
		notes = append(notes, r.notes()...)
	}
	for _, peer := range peers {
		head := []string{"Load", "Nodes", "galgo", peer, "Ratio", "CPU for each, µs", "Ratio of CPU", "Bytes written for each", "Memory, MiB"}
		if peer == "" {
			head = slices.DeleteFunc(head, func(h string) bool { return h == "" || strings.HasPrefix(h, "Ratio") })
		}
		fmt.Fprintf(out, "%s| --- |%s\n%s\n", tableLine(head), strings.Repeat(" ---: |", len(head)-1), strings.Join(lines[peer], ""))
	}
	fmt.Fprint(out, strings.Join(notes, ""))
}

func tableLine(cells []string) string { return "| " + strings.Join(cells, " | ") + " |\n" }

// A figure is one number of a sample.
type figure func(sample) float64

// lines returns the lines of a row for galgo and at most one peer.
func (r result) lines(sides []side) []string {
	var written []string
	for _, s := range sides {
		written = append(written, digits(s.writtenEach()))
	}
	line := func(what string, f figure, format func(float64) string) string {
		both := func(f figure) string { return strings.Join(medians(sides, f, digits), ", ") }
		return tableLine(slices.Concat(
			[]string{what, fmt.Sprint(r.nodes)}, medians(sides, f, format), ratios(sides, f),
			[]string{both(func(s sample) float64 { return s.cpuEach() * 1e6 })}, ratios(sides, sample.cpuEach),
			[]string{strings.Join(written, ", "), both(func(s sample) float64 { return float64(s.peak) / (1 << 20) })}))
	}
	what := r.what
	if r.limitedDisk {
		what += ", on a disk of " + diskLimitText
	}
	switch {
	case r.latency:
		return []string{
			line("median "+what, func(s sample) float64 { return s.p50.Seconds() }, milliseconds),
			line("p99 "+what, func(s sample) float64 { return s.p99.Seconds() }, milliseconds),
		}
	case r.limitedDisk && sides[0].turns[0].stored > 0:
		return []string{line(what, sample.storedRate, megabytesPerSecond)}
	}
	return []string{line(what, sample.rate, perSecond)}
}

// notes returns the reasons to doubt the figures of a row.
func (r result) notes() (notes []string) {
	for _, s := range r.sides {
		var doubts []string
		if !s.warm {
			doubts = append(doubts, "`-warm` cut its warm-up short")
		}
		if slices.ContainsFunc(s.turns, func(s sample) bool { return s.repeated }) {
			doubts = append(doubts, "a turn was repeated because a leader moved")
		}
		if share := s.median(sample.compilingShare); share > 0.05 {
			doubts = append(doubts, fmt.Sprintf("compiling took %.0f %% of its CPU time", 100*share))
		}
		if share := s.median(func(s sample) float64 { return s.foreign }); share > 0.1 {
			doubts = append(doubts, fmt.Sprintf("other programs took %.0f %% of the machine", 100*share))
		}
		if share := s.median(func(s sample) float64 { return s.limited / s.written }); r.limitedDisk && share < 0.95 {
			doubts = append(doubts, fmt.Sprintf("only %.0f %% of its written bytes passed through the limit", 100*share))
		}
		if tenths := s.turns[len(s.turns)-1].tenths; tenths != nil {
			doubts = append(doubts, describeTenths(tenths))
		}
		if len(doubts) > 0 {
			notes = append(notes, fmt.Sprintf("- %s/%d, %s: %s.\n", r.name, r.nodes, s.name, strings.Join(doubts, "; ")))
		}
	}
	return notes
}

func describeTenths(rates []float64) string {
	var shares []string
	for _, rate := range rates {
		shares = append(shares, fmt.Sprintf("%.2f", rate/rates[0]))
	}
	return "the tenths of its last turn had " + strings.Join(shares, ", ") + " of the first one's rate"
}

// writtenEach is of all turns together, because a median would miss the writes that a server puts off for several turns.
func (s side) writtenEach() float64 {
	var sum sample
	for _, t := range s.turns {
		sum.written += t.written
		sum.count += t.count
	}
	return sum.writtenEach()
}

func (s side) median(f figure) float64 {
	var values []float64
	for _, t := range s.turns {
		values = append(values, f(t))
	}
	return median(values)
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

func medians(sides []side, f figure, format func(float64) string) (cells []string) {
	for _, s := range sides {
		cells = append(cells, format(s.median(f)))
	}
	return cells
}

// ratios divides within each pair, because the speed of a machine drifts.
func ratios(sides []side, f figure) (cells []string) {
	for _, peer := range sides[1:] {
		var all []float64
		for i, theirs := range peer.turns {
			all = append(all, f(sides[0].turns[i])/f(theirs))
		}
		cell := fmt.Sprintf("%.2f", median(all))
		if len(all) > 1 {
			cell += fmt.Sprintf(" (%.2f to %.2f)", slices.Min(all), slices.Max(all))
		}
		cells = append(cells, cell)
	}
	return cells
}

// digits formats a number with about three significant digits.
func digits(v float64) string {
	switch {
	case v >= 100 || v < 0.005:
		return fmt.Sprintf("%.0f", v)
	case v >= 10:
		return fmt.Sprintf("%.1f", v)
	}
	return fmt.Sprintf("%.2f", v)
}

func perSecond(v float64) string {
	if v >= 1e6 {
		return digits(v/1e6) + " M/s"
	}
	return digits(v/1e3) + " k/s"
}

func milliseconds(seconds float64) string     { return digits(seconds*1e3) + " ms" }
func megabytesPerSecond(bytes float64) string { return digits(bytes/1e6) + " MB/s" }

// String is the line of progress for a turn.
func (s sample) String() string {
	text := fmt.Sprintf("%s, %s stored; each %s µs (client %s), %s B written; %d MiB; others %.0f %%", perSecond(s.rate()), megabytesPerSecond(s.storedRate()),
		digits(s.cpuEach()*1e6), digits(s.clientCPU/float64(s.count)*1e6), digits(s.writtenEach()), s.peak>>20, 100*s.foreign)
	if s.compiling > 0 {
		text += fmt.Sprintf("; compiling %.0f %%", 100*s.compilingShare())
	}
	if s.p99 > 0 {
		text += fmt.Sprintf("; p50 %s, p99 %s", milliseconds(s.p50.Seconds()), milliseconds(s.p99.Seconds()))
	}
	return text
}
