package meta

import (
	"math"

	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/vsr"
)

// departureTicks is how often the primary looks for sessions whose node is gone.
const departureTicks = 50

// liveness is what this replica knows of whether the others are there, by their messages in
// the metadata group. A life of a node is over when a later one was heard of, or when nothing
// was heard for long enough. Only the primary decides by it, and what it decides is in the
// log.
type liveness struct {
	nodes      [vsr.ReplicasMax]lastHeard
	ticks      uint64
	leads      bool
	leadsSince uint64 // tick since which this replica leads
	proposing  bool   // a departure is under way
}

// lastHeard is the last message that was heard of a replica.
type lastHeard struct {
	tick uint64
	boot uint64 // the latest; 0: none was heard of
}

// heard notes a message; a late one of an earlier life is no sign of the present one.
func (a *liveness) heard(from uint8, boot uint64) {
	if int(from) >= len(a.nodes) || boot < a.nodes[from].boot {
		return
	}
	a.nodes[from] = lastHeard{a.ticks, boot}
}

// endedBoot is the latest life of a replica that is over; 0: none. Silence counts only from
// when this replica began to lead: a new primary has had no time to hear of anybody.
func (a *liveness) endedBoot(replica uint8, timeout uint64) uint64 {
	s := &a.nodes[replica]
	if timeout > 0 && a.ticks-max(s.tick, a.leadsSince) >= timeout {
		return math.MaxUint64
	}
	return s.boot - min(s.boot, 1)
}

// proposeDeparture has the sessions detached whose connections went down with a node. Members
// of consumer groups that do not come back then keep their partitions from nobody. One
// departure at a time is under way; the next look finds what is left.
func (m *Shard) proposeDeparture() {
	a := &m.liveness
	a.ticks++
	serves := m.group.Core().Serving()
	if serves && !a.leads {
		a.leadsSince = a.ticks
	}
	a.leads = serves
	if !serves || a.proposing || a.ticks%departureTicks != 0 {
		return
	}
	for replica := range uint8(m.cfg.Replicas) {
		if d, any := m.departureOf(replica); any {
			a.proposing = true
			m.Submit(metadata.Request{Operation: schema.OperationDepart, Body: d.Encode()}, func(metadata.Response) { a.proposing = false })
			return
		}
	}
}

// departureOf is the departure to propose for a replica, if there is any.
func (m *Shard) departureOf(replica uint8) (metadata.Departure, bool) {
	over := m.liveness.endedBoot(replica, m.cfg.AbsenceTicks)
	if replica == m.cfg.Replica {
		over = m.cfg.Boot - min(m.cfg.Boot, 1)
	}
	if over == 0 {
		return metadata.Departure{}, false
	}
	return m.machine.View().DepartureOf(replica, over)
}
