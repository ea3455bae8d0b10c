package cli

import (
	"fmt"

	"galgo/internal/api/when"
	"galgo/internal/cli/human"
)

// dualCell is a table cell with two forms. A terminal gets the human-readable form. A pipe gets the
// plain form, which is exact and has no spaces, because scripts split tables into columns and
// compute with them.
type dualCell struct {
	plain any
	human string
}

func numberCell(n uint64) dualCell    { return dualCell{n, human.Number(n)} }
func sizeCell(bytes uint64) dualCell  { return dualCell{bytes, human.Size(bytes)} }
func limitCell(bytes uint64) dualCell { return dualCell{human.PlainLimit(bytes), human.Limit(bytes)} }
func durationCell(µs uint64) dualCell {
	return dualCell{human.PlainDuration(µs), human.Duration(µs)}
}
func percentCell(p float32) dualCell { return dualCell{p, fmt.Sprintf("%.1f %%", p)} }

// inBytes and inPercent are column titles. Their plain form has the unit, which the plain values
// lack.
func inBytes(title string) dualCell   { return dualCell{title + " (B)", title} }
func inPercent(title string) dualCell { return dualCell{title + " (%)", title} }

func dateCell(µs uint64) dualCell {
	if date := human.Date(µs); date != when.Unset {
		return dualCell{when.Timestamp(µs), date}
	}
	return dualCell{when.Unset, when.Unset}
}

func cellText(cell any, humanized bool) string {
	switch c, ok := cell.(dualCell); {
	case !ok:
		return fmt.Sprint(cell)
	case humanized:
		return c.human
	default:
		return fmt.Sprint(c.plain)
	}
}
