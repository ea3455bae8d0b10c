package broker

import (
	"sync"

	"galgo"
	"galgo/internal/metadata"
)

// Tenures record since when a session has the partitions that it has polled as a member of consumer groups.
// Before its first poll of a partition the session claims it, in the log of the partition: offsets that the
// former owner stores later are refused. Its own offsets carry the generation of the claim. If another
// member had the partition in between and this client has not noticed, they are refused too, since the
// other member may have committed more.
//
// They belong to one session at one node, whichever of its connections serves it. The zero
// value is ready.
type Tenures struct {
	mu    sync.Mutex
	of    map[tenant]map[uint64]uint64 // by the consensus group of the partition
	least int                          // tenants that were left when those that are gone were dropped
}

// tenant is a member of a consumer group.
type tenant struct {
	stream, topic, group uint32
	member               galgo.ClientID
}

func tenantOf(g *metadata.ConsumerGroup, member galgo.ClientID) tenant {
	return tenant{g.Stream, g.Topic, g.ID, member}
}

// Unclaimed tells since when the member may poll a partition, if it has not claimed that yet.
func (t *Tenures) Unclaimed(g *metadata.ConsumerGroup, member galgo.ClientID, p *metadata.Partition) (since uint64, unclaimed bool) {
	if !g.MayPoll(member, p.ID) {
		return 0, false
	}
	since, _ = g.OwnerEpoch(member, p.ID)
	t.mu.Lock()
	defer t.mu.Unlock()
	claimed, ok := t.of[tenantOf(g, member)][p.Group]
	return since, !ok || claimed != since
}

// Claimed takes note of a claim that is in the log.
func (t *Tenures) Claimed(view *metadata.View, g *metadata.ConsumerGroup, member galgo.ClientID, p *metadata.Partition, since uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.of == nil {
		t.of = map[tenant]map[uint64]uint64{}
	}
	partitions := t.of[tenantOf(g, member)]
	if partitions == nil {
		t.prune(view)
		partitions = map[uint64]uint64{}
		t.of[tenantOf(g, member)] = partitions
	}
	partitions[p.Group] = since
}

// Since returns the tenure with which the member stores offsets: the one that it has claimed, or its present
// one if it has not polled.
func (t *Tenures) Since(g *metadata.ConsumerGroup, member galgo.ClientID, p *metadata.Partition) uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	if claimed, ok := t.of[tenantOf(g, member)][p.Group]; ok {
		return claimed
	}
	since, _ := g.OwnerEpoch(member, p.ID)
	return since
}

// Left forgets what a member had: if it joins again it begins anew.
func (t *Tenures) Left(g *metadata.ConsumerGroup, member galgo.ClientID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.of, tenantOf(g, member))
}

// prune drops members that are none any more, whenever there are twice as many as there
// were left by the last time.
func (t *Tenures) prune(view *metadata.View) {
	if len(t.of) < 2*t.least+8 {
		return
	}
	for k := range t.of { // order-free: each is looked at by itself
		g, ok := view.ConsumerGroupAt(k.stream, k.topic, k.group)
		if ok {
			_, ok = g.Member(k.member)
		}
		if !ok {
			delete(t.of, k)
		}
	}
	t.least = len(t.of)
}
