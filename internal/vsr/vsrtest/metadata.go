package vsrtest

import (
	"slices"

	"galgo/internal/vsr"
)

// assignment is what the metadata says about the group, as of one of its ops.
type assignment struct {
	epoch     vsr.Epoch
	members   []vsr.Member
	wanted    []vsr.Member // nil without a reassignment
	cancelled bool
}

// metadata stands in for the metadata group of a cluster whose members can change. Each node applies its ops in order,
// at its own pace.
type metadata struct {
	ops      []assignment
	nextID   uint64
	admitted map[uint8]uint64  // the first member id of each node's disk
	reports  []*vsr.Membership // of primaries, on their way to the metadata
}

// NewGrowing returns a cluster of n nodes whose group can change its members, and begins on the first founders nodes.
func NewGrowing(n, founders int, config vsr.Config) *Cluster {
	return newCluster(n, founders, &metadata{nextID: 1, admitted: map[uint8]uint64{}}, config)
}

func (m *metadata) last() assignment { return m.ops[len(m.ops)-1] }

// memberOn returns the member that an assignment names for the present disk of a node.
func (m *metadata) memberOn(a assignment, node uint8) (vsr.Member, bool) {
	for _, member := range slices.Concat(a.members, a.wanted) {
		if member.Node == node && member.ID >= m.admitted[node] {
			return member, true
		}
	}
	return vsr.Member{}, false
}

// reassign requests members on the given nodes, unless a reassignment is open.
func (m *metadata) reassign(nodes []uint8) {
	a := m.last()
	if a.wanted != nil {
		return
	}
	for _, node := range nodes {
		member, ok := m.memberOn(a, node)
		if !ok {
			member = vsr.Member{Node: node, ID: m.nextID}
			m.nextID++
		}
		a.wanted = append(a.wanted, member)
	}
	m.ops = append(m.ops, a)
}

func (m *metadata) cancel() {
	if a := m.last(); a.wanted != nil && !a.cancelled {
		a.cancelled = true
		m.ops = append(m.ops, a)
	}
}

// admit gives a node another disk, and cancels a reassignment that waits for the former one.
func (m *metadata) admit(node uint8) {
	if member, ok := m.memberOn(m.last(), node); ok && slices.Contains(m.last().wanted, member) {
		m.cancel()
	}
	m.admitted[node] = m.nextID
}

// record processes the report of a primary, which may be old.
func (m *metadata) record(n int) {
	report := m.reports[n]
	m.reports = slices.Delete(m.reports, n, n+1)
	if report.Epoch == m.last().epoch+1 {
		m.ops = append(m.ops, assignment{epoch: report.Epoch, members: report.Members})
	}
}

// learnMetadata makes a node apply the metadata up to an op, and delete or create its replica accordingly.
func (c *Cluster) learnMetadata(r *replica, op int) {
	r.metadataOp = op
	member, named := c.metadata.memberOn(c.metadata.ops[op], r.id)
	if !r.absent && (!named || member != r.member()) {
		c.eventf("%d deletes member %d", r.id, r.disk.id)
		c.checks.deleted(r)
		r.core, r.writes, r.jobs, r.history, r.disk, r.absent = nil, nil, nil, nil, disk{}, true
	}
	if r.absent && named {
		c.eventf("%d creates member %d", r.id, member.ID)
		r.disk, r.absent = disk{id: member.ID, membership: &vsr.Membership{}}, false
		c.start(r.id)
	} else if r.core != nil {
		c.passMetadata(r)
	}
}

func (c *Cluster) passMetadata(r *replica) {
	a := c.metadata.ops[r.metadataOp]
	var nodes []uint8
	for _, member := range slices.Concat(a.members, a.wanted) {
		nodes = append(nodes, member.Node)
	}
	r.core.NoteMetadata(a.epoch, nodes)
}

// driveReassignment makes a primary propose the reconfiguration that its node's metadata wants, or report it.
func (c *Cluster) driveReassignment(r *replica) {
	a := c.metadata.ops[r.metadataOp]
	switch m := r.core.Membership(); {
	case m.Epoch == a.epoch && a.wanted != nil:
		members := a.wanted
		if a.cancelled {
			members = m.Members
		}
		c.clock++
		_, _, _ = r.core.Reconfigure(members, r.core.NextTimestamp(c.clock+r.skew)) // The next tick retries.
	case m.Epoch > a.epoch && r.core.Acknowledgers() >= vsr.QuorumsOf(len(m.Members)).Replication:
		if !slices.Contains(c.metadata.reports, m) {
			c.metadata.reports = append(c.metadata.reports, m)
		}
	}
}

// membershipAfter returns the membership of a state, or nil in epoch 0.
func (c *Cluster) membershipAfter(history []vsr.Identity) *vsr.Membership {
	for _, id := range slices.Backward(history) {
		if m := c.reconfigurations[id]; m != nil {
			return m
		}
	}
	return nil
}
