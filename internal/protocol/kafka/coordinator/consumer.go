package coordinator

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This is the protocol "consumer" (KIP-848). The group computes a target assignment whenever
// members or topics change. A member first revokes the partitions that are not in its target, then
// gets the group epoch, and then gets each partition of its target as soon as no other member has
// it.

const (
	// Members learn of a change with their next heartbeat, so the interval is shorter during a
	// rebalance.
	reconcilingIntervalMillis = 250

	epochJoin        = 0
	epochLeave       = -1
	epochStaticLeave = -2 // a static member keeps its partitions for its successor
)

// Timing is what the configs of a group say about its members of the protocol "consumer".
type Timing struct{ Session, Heartbeat time.Duration }

// DefaultTiming is that of a group without configs.
var DefaultTiming = Timing{Session: 45 * time.Second, Heartbeat: 2 * time.Second}

func (g *Group) timing() Timing {
	if g.env.Timing == nil {
		return DefaultTiming
	}
	return g.env.Timing()
}

// Subscription is what a member has asked for, in a group that assigns the partitions.
type Subscription struct {
	Topics   []string `json:"topics,omitempty"`
	Regex    string   `json:"regex,omitempty"`
	Assignor string   `json:"assignor,omitempty"`
	Rack     *string  `json:"rack,omitempty"`
}

// RefusedHeartbeat returns the response to a ConsumerGroupHeartbeat that fails.
func RefusedHeartbeat(err *kerr.Error, why string) *kmsg.ConsumerGroupHeartbeatResponse {
	return &kmsg.ConsumerGroupHeartbeatResponse{ErrorCode: err.Code, ErrorMessage: new(cmp.Or(why, err.Description))}
}

// ConsumerHeartbeat serves ConsumerGroupHeartbeat.
func (g *Group) ConsumerHeartbeat(from Client, q *kmsg.ConsumerGroupHeartbeatRequest) *kmsg.ConsumerGroupHeartbeatResponse {
	if refusal := g.checkHeartbeat(q); refusal != nil {
		return refusal
	}
	owned := assignmentOf(q.Topics)
	m, err := g.heartbeatSender(q, owned)
	if err == nil && q.MemberEpoch < 0 {
		g.depart(m, q.MemberEpoch)
		return &kmsg.ConsumerGroupHeartbeatResponse{MemberID: new(m.ID), MemberEpoch: q.MemberEpoch}
	}
	if err == nil {
		m, err = g.update(m, from, q)
	}
	if err != nil {
		return RefusedHeartbeat(err, "")
	}
	had, timing := m.Assigned, g.timing()
	m.Session, g.changed = timing.Session, g.changed || m.Session != timing.Session
	g.reconcile(m, owned)
	a := &kmsg.ConsumerGroupHeartbeatResponse{MemberID: new(m.ID), MemberEpoch: m.Epoch, HeartbeatIntervalMillis: int32(timing.Heartbeat.Milliseconds())}
	if g.State != Stable {
		a.HeartbeatIntervalMillis = reconcilingIntervalMillis
	}
	// A client that has missed a response sends all fields again, and gets its assignment again.
	if !had.equal(m.Assigned) || owned != nil && (q.RebalanceTimeoutMillis >= 0 || !owned.equal(m.Assigned)) {
		a.Assignment = new(kmsg.ConsumerGroupHeartbeatResponseAssignment)
		for _, id := range SortedIDs(m.Assigned) {
			a.Assignment.Topics = append(a.Assignment.Topics, kmsg.ConsumerGroupHeartbeatResponseAssignmentTopic{TopicID: id, Partitions: m.Assigned[id]})
		}
	}
	return a
}

func (g *Group) checkHeartbeat(q *kmsg.ConsumerGroupHeartbeatRequest) *kmsg.ConsumerGroupHeartbeatResponse {
	joins := q.MemberEpoch == epochJoin
	switch {
	case q.MemberID == "" && (!joins || q.Version >= 1), q.MemberEpoch < epochStaticLeave:
		return RefusedHeartbeat(kerr.InvalidRequest, "a heartbeat needs a member id, and an epoch of -2 or more")
	case text(q.InstanceID) == "" && (q.InstanceID != nil || q.MemberEpoch == epochStaticLeave):
		return RefusedHeartbeat(kerr.InvalidRequest, "a static member needs a group.instance.id that is not empty")
	case joins && (q.RebalanceTimeoutMillis < 0 || q.Topics == nil || len(q.Topics) > 0 || q.SubscribedTopicNames == nil && q.SubscribedTopicRegex == nil):
		return RefusedHeartbeat(kerr.InvalidRequest, "a member joins with a rebalance timeout, a subscription and an empty list of partitions")
	case q.ServerAssignor != nil && *q.ServerAssignor != uniformAssignor && *q.ServerAssignor != rangeAssignor:
		return RefusedHeartbeat(kerr.UnsupportedAssignor, "set group.remote.assignor to uniform or range")
	case joins && !g.Assigns && len(g.Members) > 0:
		if err, why := g.checkUpgrade(); err != nil {
			return RefusedHeartbeat(err, why)
		}
	}
	return nil
}

// heartbeatSender returns the member that sends a heartbeat, or the member that it replaces. It
// returns nil for a new member.
func (g *Group) heartbeatSender(q *kmsg.ConsumerGroupHeartbeatRequest, owned Assignment) (*Member, *kerr.Error) {
	if q.MemberEpoch == epochJoin {
		m, holder := g.member(q.MemberID), g.static(q.InstanceID)
		// A classic static member does not announce that it stops, so its successor need not wait for that.
		if holder != nil && holder != m && (holder.Epoch != epochStaticLeave && !holder.Classic() || m != nil) {
			return nil, kerr.UnreleasedInstanceID
		}
		return cmp.Or(m, holder), nil
	}
	m, err := g.identify(q.MemberID, q.InstanceID)
	if err == nil && m.Classic() {
		return nil, kerr.UnknownMemberID
	}
	if err != nil || q.MemberEpoch < 0 || q.MemberEpoch == m.Epoch {
		return m, err
	}
	if q.MemberEpoch == m.Previous && owned != nil && len(owned.without(m.Assigned)) == 0 { // The response with its new epoch was lost.
		return m, nil
	}
	return nil, kerr.FencedMemberEpoch
}

// HasEpoch returns nil if epoch is the current epoch of a member of the protocol "consumer".
func (g *Group) HasEpoch(id string, epoch int32) *kerr.Error {
	switch m := g.member(id); {
	case m == nil:
		return kerr.UnknownMemberID
	case m.Epoch != epoch || epoch < 0:
		return kerr.StaleMemberEpoch
	}
	return nil
}

func (g *Group) depart(gone *Member, epoch int32) {
	if epoch == epochLeave || gone.Instance == nil {
		g.Remove(func(m *Member) bool { return m == gone })
		return
	}
	gone.Epoch, gone.Previous, gone.Revoked, gone.lastHeartbeat, g.changed = epochStaticLeave, 0, nil, g.env.Now(), true
}

// update replaces old, which may be nil, by a member with the fields of the heartbeat.
func (g *Group) update(old *Member, from Client, q *kmsg.ConsumerGroupHeartbeatRequest) (*Member, *kerr.Error) {
	was := cmp.Or(old, new(Member))
	m := was.updatedBy(from, q)
	m.lastHeartbeat = g.env.Now()
	if m.ID == "" {
		m.ID = g.env.NewID()
	}
	resubscribes := q.MemberEpoch == epochJoin || !slices.Equal(m.Topics, was.Topics) || m.Regex != was.Regex || m.Assignor != was.Assignor || text(m.Rack) != text(was.Rack)
	if resubscribes && !g.fits(m, old) {
		return nil, kerr.GroupMaxSizeReached
	}
	upgrades := !g.Assigns
	if upgrades {
		g.upgrade()
	}
	if old == nil {
		g.Members, g.Type = append(g.Members, m), ConsumerType
	} else {
		old.refuseWaiting(kerr.FencedInstanceID)
		g.Members[slices.Index(g.Members, old)], m.Target = m, old.Target
	}
	if !resubscribes {
		g.followTopics(m)
		return m, nil
	}
	m.Reads, g.changed = g.env.Topics(m), true
	if old == nil || upgrades || !m.assignedLike(old) {
		g.retarget()
	}
	g.completeMixedJoins()
	return m, nil
}

// assignedLike reports whether the target assignment stays valid if m replaces old.
func (m *Member) assignedLike(old *Member) bool {
	return m.Assignor == old.Assignor && maps.Equal(m.Reads, old.Reads)
}

// followTopics starts a rebalance if the topics that a member reads have changed, which may affect the others too.
func (g *Group) followTopics(m *Member) {
	if maps.Equal(g.env.Topics(m), m.Reads) {
		return
	}
	for _, m := range g.Members {
		m.Reads = g.env.Topics(m)
	}
	g.retarget()
}

// updatedBy returns a copy of the member with the fields that a heartbeat has.
func (m Member) updatedBy(from Client, q *kmsg.ConsumerGroupHeartbeatRequest) *Member {
	if q.MemberEpoch == epochJoin { // A joining member has revoked all its partitions.
		m = Member{ID: q.MemberID, Instance: q.InstanceID, Client: from}
	}
	if q.RebalanceTimeoutMillis >= 0 {
		m.Rebalance = millis(q.RebalanceTimeoutMillis)
	}
	if q.SubscribedTopicNames != nil {
		m.Topics = slices.Compact(slices.Sorted(slices.Values(q.SubscribedTopicNames)))
	}
	m.Regex, m.Assignor, m.Rack = *cmp.Or(q.SubscribedTopicRegex, &m.Regex), *cmp.Or(q.ServerAssignor, &m.Assignor), cmp.Or(q.RackID, m.Rack)
	return &m
}

// reconcile moves a member one step towards its target. owned is nil if the heartbeat does not list
// its partitions.
func (g *Group) reconcile(m *Member, owned Assignment) {
	if len(m.Revoked) > 0 {
		if owned == nil || !m.Revoked.without(owned).equal(m.Revoked) {
			return
		}
		m.Revoked, g.changed = nil, true
	}
	if excess := m.Assigned.without(m.Target); len(excess) > 0 {
		m.Assigned, m.Revoked, m.revokedAt, g.changed = m.Assigned.without(excess), excess, g.env.Now(), true
		return
	}
	if m.Epoch != g.Generation {
		m.Previous, m.Epoch, g.changed = m.Epoch, g.Generation, true
	}
	if !m.Assigned.equal(m.Target) {
		free := g.freeFor(m)
		m.Assigned, g.changed = free, g.changed || !free.equal(m.Assigned)
	}
	if g.State != Stable && g.find(func(m *Member) bool { return m.Epoch != g.Generation || !m.Assigned.equal(m.Target) }) == nil {
		g.State, g.changed = Stable, true
	}
}

// freeFor returns the target of a member without the partitions that it has to wait for.
func (g *Group) freeFor(m *Member) Assignment {
	free := m.Target.without(m.Assigned)
	for _, other := range g.Members {
		if other != m {
			free = free.without(other.Assigned).without(other.Revoked)
		}
	}
	return m.Assigned.with(free)
}
