package meta

import (
	"math"

	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/vsr/membership"
)

// departureTicks is the interval at which the primary looks for sessions of nodes that have
// stopped.
const departureTicks = 50

// liveness is a failure detector that is fed by the messages of the metadata group. A boot is one
// run of a node's process, and each start has a higher boot number. A boot has ended if a message
// with a higher boot number has arrived, or if the node has been silent for too long. Only the
// primary acts on an ended boot, by proposing an op.
type liveness struct {
	nodes      [membership.NodesMax]lastHeard
	ticks      uint64
	leads      bool
	leadsSince uint64 // tick at which this replica became the primary
	proposing  bool   // a departure is in flight
}

// lastHeard describes the last message from a node.
type lastHeard struct {
	tick uint64
	boot uint64 // highest boot number seen, or 0
}

// heard records a message. It ignores a delayed message from an earlier boot, which says nothing
// about the current one.
func (a *liveness) heard(from membership.NodeID, boot uint64) {
	if int(from) >= len(a.nodes) || boot < a.nodes[from].boot {
		return
	}
	a.nodes[from] = lastHeard{a.ticks, boot}
}

// endedBoot returns the highest boot number of a node that has ended, or 0. Silence counts only
// from the moment at which this replica became the primary, because a new primary has had no time
// to hear from the others.
func (a *liveness) endedBoot(node membership.NodeID, timeout uint64) uint64 {
	s := &a.nodes[node]
	if timeout > 0 && a.ticks-max(s.tick, a.leadsSince) >= timeout {
		return math.MaxUint64
	}
	return s.boot - min(s.boot, 1)
}

// proposeDeparture detaches the sessions whose connections were on a node that has stopped.
// Consumer group members that do not reconnect then release their partitions. Only one departure is
// in flight at a time, and the next check handles the rest.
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
	for node := range membership.NodeID(membership.NodesMax) {
		if d, any := m.departureOf(node); any {
			a.proposing = true
			m.Submit(metadata.Request{Operation: schema.OperationDepart, Body: d.Encode()}, func(metadata.Response) { a.proposing = false })
			return
		}
	}
	m.detachAbsentMembers()
}

// detachesMax limits the sessions that one check detaches singly, so that the queue has room for clients.
const detachesMax = 128

// detachAbsentMembers releases the partitions of the group members whose node is absent. These clients have been sent
// away, and most return with another identity, which could not read before the former one has left.
//
// The node may only be paused, with its connections intact. So its other sessions, which hold up nobody, stay until it
// departs. A request that fails is repeated by the next check.
func (m *Shard) detachAbsentMembers() {
	if m.cfg.Absent == nil {
		return
	}
	for node := range m.cfg.Absent().Nodes() {
		for _, c := range m.machine.View().MembersAt(node, detachesMax) {
			m.Submit(metadata.Request{Operation: schema.OperationDetach, Client: c.ID, Session: c.Epoch, User: c.User}, func(metadata.Response) {})
		}
	}
}

// departureOf returns the departure to propose for a node, or false if none is needed.
func (m *Shard) departureOf(node membership.NodeID) (metadata.Departure, bool) {
	over := m.liveness.endedBoot(node, m.cfg.AbsenceTicks)
	if node == m.cfg.Node {
		over = m.cfg.Boot - min(m.cfg.Boot, 1)
	}
	if over == 0 {
		return metadata.Departure{}, false
	}
	return m.machine.View().DepartureOf(node, over)
}
