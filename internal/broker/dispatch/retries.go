package dispatch

import "galgo"

// ApplyWithRetries is Apply for a client that does not retry. It repeats only the changes that are known to have had no effect.
func (c Caller) ApplyWithRetries(changes []Change) {
	for i := range changes {
		changes[i].Code = galgo.CodeTransientNotAccepted
	}
	c.RetryRefused(changes)
}

// RetryRefused goes on as ApplyWithRetries does after a first attempt.
func (c Caller) RetryRefused(changes []Change) {
	c.waiter.Begin()
	c.waiter.Retry(c.ctx, func() (code galgo.Code) {
		var again []Change
		var places []int
		for i, change := range changes {
			if change.Code == galgo.CodeTransientNotAccepted {
				again, places = append(again, change), append(places, i)
			}
		}
		c.Apply(again)
		for i, change := range again {
			changes[places[i]] = change
			if _, exists := change.Source.in(c.fetcher.View()); exists && change.Code == galgo.CodeTransientNotAccepted {
				code = change.Code
			}
		}
		return code
	})
}
