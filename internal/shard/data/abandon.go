package data

import "galgo"

// AbandonRequests responds to all requests that wait, because this node is isolated and they would wait until
// it no longer is. A write that is in the log has an unknown outcome, and one that is only queued is refused.
// Long polls wake up, and find that they cannot read.
func (d *Shard) AbandonRequests() {
	for _, g := range d.groups.sorted {
		g.replica.AbandonProposals()
		g.refuseQueue(galgo.CodeTransientNotAccepted)
		g.endWatches(true)
	}
}
