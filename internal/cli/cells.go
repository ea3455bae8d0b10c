package cli

import (
	"fmt"

	"galgo"
)

// worded is a cell of a table that has two forms. A terminal gets the words. A pipe gets the plain one, which is exact and has
// no blanks: scripts split tables into columns and compute with them.
type worded struct {
	plain any
	words string
}

func numberCell(n uint64) worded    { return worded{n, grouped(n)} }
func sizeCell(bytes uint64) worded  { return worded{bytes, sizeOf(bytes)} }
func limitCell(bytes uint64) worded { return worded{limitOf(bytes), limitInWords(bytes)} }
func durationCell(µs uint64) worded { return worded{durationOf(µs), durationInWords(µs)} }
func percentCell(p float32) worded  { return worded{p, fmt.Sprintf("%.1f %%", p)} }

// inBytes and inPercent are titles, which have the unit where the values lack it.
func inBytes(title string) worded   { return worded{title + " (B)", title} }
func inPercent(title string) worded { return worded{title + " (%)", title} }

func dateCell(µs uint64) worded {
	if date := dateOf(µs); date != noTime {
		return worded{timeOf(µs), date}
	}
	return worded{noTime, noTime}
}

// optionCell is the value of an option of a topic, with a remark behind it.
func optionCell(o galgo.Header, remark string) worded {
	plain := o.Value.String()
	switch n, err := o.Value.Uint64(); {
	case err != nil:
	case o.Key.String() == galgo.OptionMessageExpiry:
		plain = durationOf(n)
	case o.Key.String() == galgo.OptionMaxTopicSize:
		plain = limitOf(n)
	}
	return worded{plain + remark, shownOption(o) + remark}
}

func cellText(cell any, inWords bool) string {
	switch c, ok := cell.(worded); {
	case !ok:
		return fmt.Sprint(cell)
	case inWords:
		return c.words
	default:
		return fmt.Sprint(c.plain)
	}
}
