package metadata

import (
	"slices"

	"galgo"
)

// Which member has which partition of a consumer group. The functions below change a copy of a group
// before it is stored. Their result depends on the group and on their arguments alone, so it is the
// same on every replica.
//
//   - Every partition has one owner as long as the group has members.
//   - A member that joins gets what others have above their fair share (share).
//   - A partition is busy if its owner may have messages of it that it has not committed. It is not
//     moved at once but revoked: the owner may commit and not poll, until a primary proposes to hand
//     it over (handOver).
//   - When a member leaves, or the number of partitions changes, all partitions are dealt anew (deal).

// copied returns a copy of the group that may be changed.
func (g *ConsumerGroup) copied() *ConsumerGroup {
	c := *g
	c.owners, c.ownerEpochs = nil, nil
	c.Members = slices.Clone(g.Members)
	for i := range c.Members {
		m := &c.Members[i]
		m.Partitions, m.Revoked = slices.Clone(m.Partitions), slices.Clone(m.Revoked)
	}
	return &c
}

// add adds a member without partitions, under the lowest free id.
func (g *ConsumerGroup) add(id galgo.ClientID) {
	at := 0
	for at < len(g.Members) && g.Members[at].ID == uint32(at) {
		at++
	}
	g.Members = slices.Insert(g.Members, at, Member{ID: uint32(at), Client: id})
}

// revoking reports whether a partition waits to be handed over to another member.
func (g *ConsumerGroup) revoking() bool {
	return slices.ContainsFunc(g.Members, func(m Member) bool { return len(m.Revoked) > 0 })
}

// assignRoundRobin assigns all partitions from scratch, in turn. Busy partitions may move too, and revocations are
// dropped: the group does not wait for a member that has left, since it cannot commit any more.
func (g *ConsumerGroup) assignRoundRobin(partitions uint32) {
	g.Generation++
	for i := range g.Members {
		g.Members[i].Partitions, g.Members[i].Revoked = nil, nil
	}
	if len(g.Members) == 0 {
		return
	}
	for p := range partitions {
		m := &g.Members[int(p)%len(g.Members)]
		m.Partitions = append(m.Partitions, p)
	}
}

// rebalance gives members without partitions, such as a new one, what others have above their fair share.
// A busy partition stays with its owner for now, as a revocation.
func (g *ConsumerGroup) rebalance(partitions uint32, now uint64, busy func(uint32) bool) {
	g.Generation++
	g.assignUnowned(partitions)
	idle := g.idle()
	if len(idle) == 0 {
		return
	}
	excess := g.excess(partitions)
	g.release(excess, busy)
	for i, e := range excess {
		g.give(e, idle[i%len(idle)], now, busy(e.partition))
	}
}

// release takes the partitions in excess that are not busy from their owners. It does so in one pass,
// since a group may have a million partitions.
func (g *ConsumerGroup) release(excess []holding, busy func(uint32) bool) {
	free := make(map[uint32]bool, len(excess))
	for _, e := range excess {
		if !busy(e.partition) {
			free[e.partition] = true
		}
	}
	if len(free) == 0 {
		return
	}
	for i := range g.Members {
		m := &g.Members[i]
		m.Partitions = slices.DeleteFunc(m.Partitions, func(p uint32) bool { return free[p] })
	}
}

// assignUnowned gives partitions without an owner to members without partitions.
func (g *ConsumerGroup) assignUnowned(partitions uint32) {
	owned := make([]bool, partitions)
	var empty []int
	for i := range g.Members {
		if len(g.Members[i].Partitions) == 0 {
			empty = append(empty, i)
		}
		for _, p := range g.Members[i].Partitions {
			owned[p] = true
		}
	}
	if len(empty) == 0 {
		return
	}
	dealt := 0
	for p, taken := range owned {
		if !taken {
			m := &g.Members[empty[dealt%len(empty)]]
			m.Partitions = append(m.Partitions, uint32(p))
			dealt++
		}
	}
}

// idle returns the members, by index, that have no partition and will be handed none.
func (g *ConsumerGroup) idle() (idle []int) {
	expects := map[uint32]bool{}
	for i := range g.Members {
		for _, r := range g.Members[i].Revoked {
			expects[r.To] = true
		}
	}
	for i := range g.Members {
		if m := &g.Members[i]; len(m.Partitions) == 0 && !expects[m.ID] {
			idle = append(idle, i)
		}
	}
	return idle
}

// holding is a partition and the index of the member that has it.
type holding struct {
	member    int
	partition uint32
}

// excess returns the partitions that members have above their fair share, without those already
// revoked. Of each member it takes the last ones. If the partitions do not divide evenly, the first
// members with more than the share keep one more.
func (g *ConsumerGroup) excess(partitions uint32) (excess []holding) {
	fair, spare := int(partitions)/len(g.Members), int(partitions)%len(g.Members)
	for i := range g.Members {
		m := &g.Members[i]
		keeps := len(m.Partitions) - len(m.Revoked)
		if keeps <= fair {
			continue
		}
		allowed := fair
		if spare > 0 {
			spare--
			allowed++
		}
		revoked := m.revoked()
		for at := len(m.Partitions) - 1; keeps > allowed; at-- {
			if p := m.Partitions[at]; !revoked[p] {
				excess = append(excess, holding{i, p})
				keeps--
			}
		}
	}
	return excess
}

// give makes another member the owner of a partition that release has taken away. One that is busy
// still has its owner: it is revoked instead.
func (g *ConsumerGroup) give(e holding, to int, now uint64, busy bool) {
	from, target := &g.Members[e.member], &g.Members[to]
	if busy {
		from.Revoked = append(from.Revoked, Revocation{Partition: e.partition, To: target.ID, Since: now})
		return
	}
	target.Partitions = append(target.Partitions, e.partition)
}

// handOver moves revoked partitions to the members that they are for. Each one makes a new generation.
// Revocations that do not exist any more are skipped.
func (g *ConsumerGroup) handOver(list []HandOver) {
	revoked := g.revocations()
	received := map[uint32][]uint32{} // partitions, by the id of the member
	for _, h := range list {
		r, ok := revoked[h.Partition]
		if !ok || r.moved || r.owner != h.Client || r.since != h.Since {
			continue
		}
		r.moved = true
		revoked[h.Partition] = r
		received[r.to] = append(received[r.to], h.Partition)
		g.Generation++
	}
	if len(received) == 0 {
		return
	}
	for i := range g.Members {
		m := &g.Members[i]
		if len(m.Revoked) > 0 {
			m.Revoked = slices.DeleteFunc(m.Revoked, func(r Revocation) bool { return revoked[r.Partition].moved })
			m.Partitions = slices.DeleteFunc(m.Partitions, func(p uint32) bool { return revoked[p].moved })
		}
		m.Partitions = append(m.Partitions, received[m.ID]...)
	}
}

// revocation is a Revocation with its owner, for handOver.
type revocation struct {
	owner galgo.ClientID
	since uint64
	to    uint32
	moved bool
}

// revocations returns all revocations of the group, by partition.
func (g *ConsumerGroup) revocations() map[uint32]revocation {
	all := map[uint32]revocation{}
	for i := range g.Members {
		m := &g.Members[i]
		for _, r := range m.Revoked {
			all[r.Partition] = revocation{owner: m.Client, since: r.Since, to: r.To}
		}
	}
	return all
}

// evenOut revokes partitions until shares will differ by one at most. It does nothing while there are
// other revocations. It is needed because share skips members that wait for a partition: after
// several joins in a row one of them may have too many or too few.
func (g *ConsumerGroup) evenOut(partitions uint32, now uint64) {
	if g.revoking() {
		return
	}
	excess := g.excess(partitions)
	if len(excess) == 0 {
		return
	}
	g.Generation++
	for _, to := range g.receivers(partitions, len(excess)) {
		g.give(excess[0], to, now, true)
		excess = excess[1:]
	}
}

// receivers lists who gets n partitions: the members below their fair share, each as often as it
// lacks partitions, then those at their share until the list has n entries.
func (g *ConsumerGroup) receivers(partitions uint32, n int) (list []int) {
	fair := int(partitions) / len(g.Members)
	for i := range g.Members {
		for range fair - len(g.Members[i].Partitions) {
			list = append(list, i)
		}
	}
	for i := range g.Members {
		if len(list) < n && len(g.Members[i].Partitions) <= fair {
			list = append(list, i)
		}
	}
	return list
}
