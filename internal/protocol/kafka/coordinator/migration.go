package coordinator

import (
	"cmp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A group migrates between the two protocols member by member. While it has a member of the protocol "consumer", it
// follows that protocol and assigns the partitions of its classic members too. For these, the generation is the member
// epoch, JoinGroup reports the partitions that they own, SyncGroup returns their assignment, and Heartbeat tells them to
// rejoin when they have a step to take. None of them is the leader.

// standardAssignors put nothing into their user data that a member needs in order to consume.
var standardAssignors = []string{"range", "roundrobin", "sticky", "cooperative-sticky"}

// Classic reports whether the member uses the classic protocol.
func (m *Member) Classic() bool { return len(m.Protocols) > 0 }

// classicSubscription is the part of a classic consumer's metadata that follows its topics.
type classicSubscription struct {
	userData []byte
	owned    map[string][]int32 // only cooperative members keep partitions while they join
}

func subscriptionIn(metadata []byte) (s classicSubscription, ok bool) {
	r := kbin.Reader{Src: metadata}
	version := r.Int16()
	for range r.ArrayLen() {
		r.Span(int(r.Int16()))
	}
	s.userData, ok = r.NullableBytes(), r.Ok()
	if version >= 1 { // Some clients give this version and omit its field.
		s.owned = readPartitions(&r)
	}
	return s, ok
}

// assignable reports whether the group can assign the partitions of a classic member. An assignor with data of its
// own, such as that of Kafka Streams, cannot be replaced.
func (m *Member) assignable() bool {
	s, ok := subscriptionIn(m.Protocols[0].Metadata)
	return ok && (len(s.userData) == 0 || slices.Contains(standardAssignors, m.Protocols[0].Name))
}

const whyNotAssignable = "the classic members are not consumers, or have an assignor with data of its own: stop the members of one protocol first"

// checkMixed returns why the group cannot have members of both protocols, and logs it. permanent is the error if the
// classic members are not assignable.
func (g *Group) checkMixed(assignable bool, permanent *kerr.Error) (_ *kerr.Error, why string) {
	if assignable {
		return nil, ""
	}
	g.env.Refused(whyNotAssignable)
	return permanent, whyNotAssignable
}

// checkUpgrade is checkMixed for the first member of the protocol "consumer" in a classic group.
func (g *Group) checkUpgrade() (_ *kerr.Error, why string) {
	assignable := g.Type == ConsumerType && g.find(func(m *Member) bool { return !m.assignable() }) == nil
	return g.checkMixed(assignable, kerr.GroupIDNotFound)
}

// upgrade converts the classic members, in whichever phase of a rebalance they are.
//
// The last assignment does not tell all that a member owns. A cooperative member keeps its partitions while it waits for
// the next assignment, and may still be revoking those that it has lost. So it also owns what it reported when it last
// joined. If another member has a claim to such a partition, the report may be outdated, and the partition counts as
// being revoked: it goes to nobody else before the member has joined without it.
func (g *Group) upgrade() {
	type partition struct {
		topic TopicID
		index int32
	}
	claims, reported := map[partition]int{}, map[*Member]Assignment{}
	for _, m := range g.Members {
		m.Topics, m.Assigned = g.Subscribed(m), g.byID(m, PartitionsIn(m.Assignment))
		m.Reads, m.Assignment = g.env.Topics(m), nil
		if m.Epoch > 0 {
			reported[m] = g.ownedBy(m).without(m.Assigned)
		}
		for id, list := range m.Assigned.with(reported[m]) {
			for _, p := range list {
				claims[partition{id, p}]++
			}
		}
		if m.syncing != nil {
			m.refuseWaiting(kerr.RebalanceInProgress)
			m.lastHeartbeat = g.env.Now()
		}
	}
	for _, m := range g.Members {
		m.Revoked, m.revokedAt = Assignment{}, g.env.Now()
		for id, list := range reported[m] {
			for _, p := range list {
				if claims[partition{id, p}] > 1 {
					m.Revoked[id] = append(m.Revoked[id], p)
				}
			}
		}
		m.Assigned = m.Assigned.with(reported[m].without(m.Revoked))
		m.Target = m.Assigned
	}
	g.Assigns = true
}

// downgrade hands the assignment back to the classic members, and starts a rebalance to elect their leader.
//
// The group must be stable. Before that its members have different epochs, and a cooperative assignor ignores what a
// member of an older generation owns. It would give those partitions to a second member.
func (g *Group) downgrade() {
	for _, m := range g.Members {
		m.Assignment = g.ClassicAssignment(m)
		m.Subscription, m.Previous, m.rejoinBy = Subscription{}, 0, time.Time{}
		m.Reads, m.Target, m.Assigned, m.Revoked = nil, nil, nil, nil
	}
	g.Assigns, g.Protocol = false, g.vote()
	g.prepare()
}

// joinMixed serves the JoinGroup of m, which replaces old unless that is nil.
func (g *Group) joinMixed(old, m *Member) {
	m.Topics = g.Subscribed(m)
	m.Reads, g.changed = g.env.Topics(m), true
	if old == nil {
		g.Members = append(g.Members, m)
	} else {
		g.Members[slices.Index(g.Members, old)], m.Target = m, old.Target
	}
	if old != nil && old.ID == m.ID { // Otherwise m is the next process of a static member, and owns nothing.
		m.Instance, m.Epoch, m.Assigned, m.Revoked, m.revokedAt = old.Instance, old.Epoch, old.Assigned, old.Revoked, old.revokedAt
	}
	if old == nil || !m.assignedLike(old) {
		g.retarget()
	}
	g.completeMixedJoins()
}

// completeMixedJoins responds to the waiting joins. They wait for no other member.
func (g *Group) completeMixedJoins() {
	for _, m := range g.Members {
		if m.joining == nil {
			continue
		}
		// The first step finds the partitions to revoke. The second releases them if the member has given them up
		// before it joined, as an eager member does.
		owned := g.ownedBy(m)
		g.reconcile(m, owned)
		g.reconcile(m, owned)
		m.joining(&kmsg.JoinGroupResponse{Generation: m.Epoch, ProtocolType: new(g.Type), Protocol: new(m.Protocols[0].Name), MemberID: m.ID})
		m.joining, m.lastHeartbeat = nil, g.env.Now()
	}
}

func (g *Group) syncMixed(m *Member, q *kmsg.SyncGroupRequest) *kmsg.SyncGroupResponse {
	if m.Epoch != g.Generation && len(m.Revoked) == 0 {
		return &kmsg.SyncGroupResponse{ErrorCode: g.requestRejoin(m).Code}
	}
	return &kmsg.SyncGroupResponse{ProtocolType: new(g.Type), Protocol: cmp.Or(q.Protocol, new(m.Protocols[0].Name)), MemberAssignment: g.ClassicAssignment(m)}
}

func (g *Group) heartbeatMixed(m *Member) *kerr.Error {
	g.followTopics(m)
	switch {
	case g.State == Stable && g.find(func(m *Member) bool { return !m.Classic() }) == nil:
		g.downgrade()
		return kerr.RebalanceInProgress
	case m.Epoch != g.Generation, !m.Assigned.equal(m.Target) && g.freeFor(m).equal(m.Target):
		return g.requestRejoin(m)
	}
	return nil
}

// requestRejoin starts the rebalance timeout of a member. Its heartbeats may go on while its program hangs.
func (g *Group) requestRejoin(m *Member) *kerr.Error {
	if m.rejoinBy.IsZero() {
		m.rejoinBy = g.env.Now().Add(m.Rebalance)
	}
	return kerr.RebalanceInProgress
}

// ownedBy returns the partitions that a classic member reported in its last join. A client may report them only in the
// metadata of its cooperative protocol.
func (g *Group) ownedBy(m *Member) Assignment {
	owned := Assignment{}
	for _, p := range m.Protocols {
		s, _ := subscriptionIn(p.Metadata)
		owned = owned.with(g.byID(m, s.owned))
	}
	return owned
}

func (g *Group) byID(m *Member, byName map[string][]int32) Assignment {
	s := Assignment{}
	for name, list := range byName {
		if id, ok := g.env.TopicID(m, name); ok {
			s[id] = slices.Compact(slices.Sorted(slices.Values(list)))
		}
	}
	return s
}

// ClassicAssignment returns the assignment of a member of either protocol as SyncGroup carries it.
func (g *Group) ClassicAssignment(m *Member) []byte {
	if !g.Assigns {
		return m.Assignment
	}
	var a kmsg.ConsumerMemberAssignment
	for _, id := range SortedIDs(m.Assigned) {
		if name, ok := g.env.TopicName(m, id); ok {
			a.Topics = append(a.Topics, kmsg.ConsumerMemberAssignmentTopic{Topic: name, Partitions: m.Assigned[id]})
		}
	}
	return a.AppendTo(nil)
}
