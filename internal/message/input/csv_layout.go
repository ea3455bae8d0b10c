package input

import (
	"bytes"
	"slices"
)

// The separator and the header are found in so many rows or bytes at the start of the input.
const (
	sampleRows  = 30
	sampleBytes = readSize
)

var separators = []byte{',', ';', '\t', '|'}

// sample is the start of the input, as one separator splits it.
type sample struct {
	separator byte
	rows      []sampledRow // without blank ones
}

type sampledRow struct {
	start, cells, width int
	beforeBlank         bool
	values              []string // without the space around them
}

// takeSample reads the first rows. It ends at a row that does not parse, which Next reports in its turn. It does not
// wait for more input once the rows are a plain table.
func (c *CSV) takeSample(separator byte, rowsMax int) sample {
	s := sample{separator: separator}
	var r row
	for i := 0; len(s.rows) < rowsMax && i < sampleBytes && c.has(i) && c.parseRow(&r, i, separator) == nil; i = c.afterLineEnding(r.end) {
		if r.width() > 0 {
			s.rows = append(s.rows, sampledRow{start: i, cells: len(r.ends), width: r.width(), values: r.values()})
		} else if len(s.rows) > 0 {
			s.rows[len(s.rows)-1].beforeBlank = true
		}
		if len(s.rows) > 1 && s.regularRows() == len(s.rows) && len(bytes.TrimSpace(c.unread[r.end:])) == 0 {
			break
		}
	}
	return s
}

// regularRows returns the length of the longest run of rows that have the same number of cells, and more than one.
func (s sample) regularRows() (longest int) {
	run := 0
	for i, r := range s.rows {
		if i > 0 && r.cells != s.rows[i-1].cells {
			run = 0
		}
		if r.cells > 1 {
			run++
		}
		longest = max(longest, run)
	}
	return longest
}

// splitRows counts the rows that have the separator.
func (s sample) splitRows() (n int) {
	for _, r := range s.rows {
		n += min(r.cells-1, 1)
	}
	return n
}

// header returns the index in rows of the first row that is no title. A title is narrower than most rows: it is at
// most half as wide, or a blank row follows it or the titles below it.
func (s sample) header() int {
	usual, counts := 0, map[int]int{}
	for _, r := range s.rows {
		if r.width > 1 {
			counts[r.width]++
		}
		if counts[r.width] > counts[usual] || counts[r.width] == counts[usual] && r.width > usual {
			usual = r.width
		}
	}
	header := 0
	for i, r := range s.rows {
		if r.width >= usual {
			break
		}
		if r.beforeBlank || header == i && 2*r.width <= usual {
			header = i + 1
		}
	}
	return header
}

// score is higher for the separator that makes more of a table of the sample.
func (s sample) score() (n int) {
	if s.regularRows() == 0 {
		return 0
	}
	rows := s.rows[s.header():]
	for _, r := range rows {
		if r.cells > 1 && r.width <= rows[0].cells {
			n++
		}
	}
	if 2*n <= len(rows) { // The separator is a character in some cells of a single column.
		return 0
	}
	return n + s.regularRows()
}

// bestSample returns the sample of the separator that fits best.
func (c *CSV) bestSample(candidates []byte, rowsMax int) (sample, error) {
	// The separators of the first line go first, so that their samples can end the wait for more rows.
	first := 0
	for first < sampleBytes && !c.endsCell(first, noSeparator) {
		first++
	}
	candidates = slices.Clone(candidates)
	slices.SortStableFunc(candidates, func(a, b byte) int {
		return bytes.Count(c.unread[:first], []byte{b}) - bytes.Count(c.unread[:first], []byte{a})
	})
	var best, rival, ragged sample
	for _, separator := range candidates {
		s := c.takeSample(separator, rowsMax)
		if len(s.rows) > 0 && s.regularRows() == len(s.rows) {
			rowsMax = len(s.rows)
		}
		if ragged.rows == nil && len(s.rows) > 1 && s.rows[s.header()].cells > 1 && 2*s.splitRows() > len(s.rows) {
			ragged = s
		}
		switch {
		case s.score() > best.score():
			best, rival = s, sample{}
		case s.score() > 0 && s.score() == best.score():
			rival = s
		}
	}
	switch {
	case best.rows == nil && len(candidates) == 1:
		return sample{separator: candidates[0]}, nil
	case best.rows == nil && ragged.rows != nil: // Next refuses its rows that are too wide.
		return ragged, nil
	case best.rows == nil:
		return sample{separator: noSeparator}, nil
	case rival.rows != nil && rival.rows[rival.header()].cells >= best.rows[best.header()].cells:
		return best, c.errorf(c.line, "both %q and %q could separate the cells: give --csv-separator", best.separator, rival.separator)
	}
	return best, nil
}
