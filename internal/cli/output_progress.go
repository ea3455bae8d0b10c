package cli

import (
	"fmt"
	"time"

	"galgo/internal/cli/human"
)

const progressEvery = 2 * time.Second

// progressLines reports the progress of an export or import on stderr.
type progressLines struct {
	e           *env
	verb        string
	done, total uint64 // messages; a total of 0 is not known
	printedAt   time.Time
}

// add counts messages, and prints a line if one is due.
func (p *progressLines) add(messages int) {
	p.done += uint64(messages)
	if p.done == p.total || time.Since(p.printedAt) < progressEvery {
		return
	}
	p.printedAt = time.Now()
	amount := human.Count(p.done, "message")
	if p.total > 0 {
		amount = fmt.Sprintf("%s of %s (%d %%)", human.Number(p.done), human.Count(p.total, "message"), 100*p.done/p.total)
	}
	p.e.say("%s: %s", p.verb, amount)
}
