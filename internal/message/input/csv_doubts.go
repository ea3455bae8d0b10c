package input

import (
	"bytes"
	"regexp"
	"slices"
	"strings"
)

// A log has no undo. This file refuses the guesses about a table that would drop or merge rows if they were wrong.

var (
	numberOrDate = regexp.MustCompile(`^[-+.,$€£ ]*[0-9][-+.,:/ TZ$€£%0-9]*$`)
	year         = regexp.MustCompile(`^(19|20)[0-9]{2}$`)
	digits       = regexp.MustCompile(`[0-9]+`)
	noValue      = regexp.MustCompile(`(?i)^(|-+|\?|#?n/?a|nan|null|none|unknown|\\N)$`)
	remark       = regexp.MustCompile(`^(#+|//|--) `)
)

func (r sampledRow) value(i int) string {
	if i >= len(r.values) {
		return ""
	}
	return r.values[i]
}

func (r sampledRow) hasNumber() bool { return slices.ContainsFunc(r.values, numberOrDate.MatchString) }

// skipTitles takes the lines above the header.
func (c *CSV) skipTitles(s sample) error {
	if len(s.rows) == 0 {
		return nil
	}
	h := s.header()
	if err := c.checkText(s.rows[h].start); err != nil {
		return err
	}
	line := func(i int) int { return c.lineAt(s.rows[i].start) }
	either := func(i int) error {
		return c.errorf(line(i), "the header may be this line or line %d: give --csv-header-line with its number, or --csv-columns if there is none", line(i+1))
	}
	if above := s.rows[max(h-1, 0)]; h > 0 && !above.beforeBlank && !remark.MatchString(above.value(0)) {
		switch isData := dataIn(s.rows[h:]) >= 0; {
		case isData && above.cells >= s.rows[h].width && 2*above.width >= above.cells: // Its last columns have no names.
			h--
		case isData, !slices.ContainsFunc(s.rows[h+1:], sampledRow.hasNumber):
			return either(h - 1)
		}
	}
	const advice = "so it seems to be no header: give --csv-columns with the names, or --csv-header-line %d if it is one"
	switch rows, i := s.rows[h:], dataIn(s.rows[h:]); {
	case len(rows) > 1 && remark.MatchString(rows[0].value(0)), namesNumbers(rows[1:]) && !slices.Equal(rows[0].values, rows[1].values):
		return either(h)
	case i == 0:
		return c.errorf(line(h), "the row begins with %.40q, "+advice, rows[0].values[i], line(h))
	case i > 0:
		return c.errorf(line(h), "the row has %.40q, "+advice, rows[0].values[i], line(h))
	case h > 0:
		c.notef("the lines above line %d are skipped as a title, which begins with %.40q", line(h), s.rows[0].value(0))
	}
	c.take(s.rows[h].start)
	return nil
}

// dataIn returns the index of a cell of the first row that looks like a value rather than a name, or -1.
func dataIn(rows []sampledRow) int {
	var next sampledRow
	if len(rows) > 1 && !slices.Equal(rows[0].values, rows[1].values) {
		next = rows[1]
	}
	for i, cell := range rows[0].values {
		switch below := next.value(i); {
		case cell == "":
		case i > 0 && year.MatchString(cell) && (year.MatchString(rows[0].value(i-1)) || year.MatchString(rows[0].value(i+1))) && !year.MatchString(below):
			// Statistics have a column for each year.
		case numberOrDate.MatchString(cell),
			digits.ReplaceAllString(cell, "0") == digits.ReplaceAllString(below, "0"),
			strings.Index(cell, "@") > 0 && strings.Index(below, "@") > 0:
			return i
		}
	}
	return -1
}

// namesNumbers reports whether the first row looks like a header: it has no number, and a word directly above a column of numbers.
func namesNumbers(rows []sampledRow) bool {
	if len(rows) < 2 || rows[0].hasNumber() || rows[0].beforeBlank {
		return false
	}
	for i, cell := range rows[0].values {
		if !noValue.MatchString(cell) && !slices.ContainsFunc(rows[1:], func(r sampledRow) bool { return !numberOrDate.MatchString(r.value(i)) }) {
			return true
		}
	}
	return false
}

// checkJoined looks at the text of a row with so many cells. If quotes join lines that would each be a row, they may be
// plain text, as in 12". CSV has a standard that says otherwise, and TSV does not.
func (c *CSV) checkJoined(text []byte, cells int) error {
	if c.Quotes != QuotesAssumed || c.line == c.record {
		return nil
	}
	for line := range bytes.FieldsFuncSeq(text, func(r rune) bool { return r == '\n' || r == '\r' }) {
		if bytes.Count(line, []byte{c.Separator}) < max(len(c.columns), cells)-1 {
			return nil
		}
	}
	if c.Separator == '\t' || c.Tabs {
		return c.errorf(c.record, "quotes join the lines up to %d, each of which could be a row: give --csv-quotes=false if quotes are plain text, or else --csv-quotes", c.line)
	}
	c.notef("quotes join the lines %d to %d into one row; give --csv-quotes=false if quotes are plain text", c.record, c.line)
	return nil
}
