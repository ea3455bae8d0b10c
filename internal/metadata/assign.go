package metadata

import (
	"slices"

	"galgo"
)

// This file is the partition assignor of consumer groups. Its functions modify a copy of a group
// before it is stored. They are deterministic, so every replica computes the same assignment.
//
//   - Every partition has one owner as long as the group has members.
//   - A new member gets the partitions that other members have above an even split (rebalance).
//   - A partition is busy if its owner may have polled messages that it has not committed. Moving it
//     at once would deliver them twice, so it is revoked instead: the owner may commit but not poll,
//     until the primary proposes to hand it over (handOver).
//   - When a member leaves, or the partition count changes, all partitions are reassigned
//     (assignRoundRobin).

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

// assignRoundRobin assigns all partitions from scratch. Busy partitions may move too, and pending
// revocations are dropped: a member that has left can no longer commit, so there is nothing to wait
// for.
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

// rebalance moves partitions from members that have more than an even split to members that have
// none, such as a new one. A busy partition is only revoked, and stays with its owner for now.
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

// release removes the excess partitions that are not busy from their owners. It makes a single
// pass, because a group may have a million partitions.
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

// idle returns the indexes of the members that have no partition and are not waiting for one.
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

// holding is a partition and the index of the member that owns it.
type holding struct {
	member    int
	partition uint32
}

// excess returns the partitions that members have above an even split, not counting revoked ones.
// It picks each member's last partitions. If the partitions do not divide evenly, the first members
// above the split keep one extra.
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

// give assigns a released partition to another member. A busy partition has not been released, so
// it is revoked instead.
func (g *ConsumerGroup) give(e holding, to int, now uint64, busy bool) {
	from, target := &g.Members[e.member], &g.Members[to]
	if busy {
		from.Revoked = append(from.Revoked, Revocation{Partition: e.partition, To: target.ID, Since: now})
		return
	}
	target.Partitions = append(target.Partitions, e.partition)
}

// handOver moves revoked partitions to their new owners, and increments the generation for each. It
// skips revocations that no longer exist.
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

// evenOut revokes partitions so that the members' counts will differ by at most one. It does
// nothing while other revocations are pending. It is needed because rebalance skips members that
// are waiting for a partition, so several joins in a row can leave the assignment uneven.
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

// receivers returns the members that get n partitions: first each member below the even split, once
// for each partition that it lacks, and then members at the split.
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
