package coordinator

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/metadata"
)

const (
	SessionMin = time.Second
	SessionMax = 30 * time.Minute
	// pendingIDTimeout is how long a client has to join with its new member id.
	pendingIDTimeout = 30 * time.Second
	protocolsMax     = 32
)

// Protocol is an assignment strategy that a member supports, with its metadata for the leader.
type Protocol struct {
	Name     string `json:"name"`
	Metadata []byte `json:"metadata"`
}

// Metadata returns the member's metadata for a protocol.
func (m *Member) Metadata(protocol string) (_ []byte, knows bool) {
	for _, p := range m.Protocols {
		if p.Name == protocol {
			return p.Metadata, true
		}
	}
	return nil, false
}

// RefusedJoin returns the response to a JoinGroup that fails.
func RefusedJoin(member string, code int16) *kmsg.JoinGroupResponse {
	return &kmsg.JoinGroupResponse{ErrorCode: code, Generation: -1, MemberID: member}
}

// Join serves JoinGroup. It calls respond once, at the latest when all members have joined the
// rebalance.
func (g *Group) Join(from Client, q *kmsg.JoinGroupRequest, respond func(*kmsg.JoinGroupResponse)) {
	m := g.newMember(from, q)
	old, err := g.admit(m, q)
	if err != nil {
		respond(RefusedJoin(q.MemberID, err.Code))
		return
	}
	now := g.env.Now()
	if q.MemberID == "" && q.InstanceID == nil && q.Version >= 4 {
		// A client that times out and joins again is then one member, not two (KIP-394).
		g.pendingIDs[m.ID] = now.Add(pendingIDTimeout)
		respond(RefusedJoin(m.ID, kerr.MemberIDRequired.Code))
		return
	}
	delete(g.pendingIDs, m.ID)
	if g.Assigns && len(g.Members) > 0 {
		m.joining = respond
		g.joinMixed(old, m)
		return
	}
	if old == nil {
		if len(g.Members) == 0 || now.Before(g.initialDelayEnds) {
			g.initialDelayEnds = now.Add(g.env.InitialDelay)
		}
		g.Members = append(g.Members, m)
	} else if a := g.rejoin(old, m, q.Version); a != nil {
		respond(a)
		return
	}
	g.Type, g.Assigns, m.joining = q.ProtocolType, false, respond
	g.prepare()
	g.completeJoin()
}

func (g *Group) newMember(from Client, q *kmsg.JoinGroupRequest) *Member {
	m := &Member{ID: q.MemberID, Instance: q.InstanceID, Client: from, Session: millis(q.SessionTimeoutMillis), lastHeartbeat: g.env.Now()}
	m.Rebalance = cmp.Or(max(0, millis(q.RebalanceTimeoutMillis)), m.Session)
	if m.ID == "" { // franz-go recognises a static leader by this form of id.
		m.ID = fmt.Sprintf("%.255s-%s", cmp.Or(text(q.InstanceID), from.Name), g.env.NewID())
	}
	for _, p := range q.Protocols {
		m.Protocols = append(m.Protocols, Protocol{p.Name, slices.Clone(p.Metadata)})
	}
	return m
}

// admit validates a join, and returns the member that it replaces, if any.
func (g *Group) admit(m *Member, q *kmsg.JoinGroupRequest) (old *Member, err *kerr.Error) {
	if _, pendingIDs := g.pendingIDs[m.ID]; q.MemberID == "" || pendingIDs {
		old = g.static(q.InstanceID)
	} else if old, err = g.identify(m.ID, q.InstanceID); err != nil {
		return nil, err
	} else if !old.Classic() {
		return nil, kerr.UnknownMemberID
	}
	shared := func(p Protocol) bool { return g.allKnow(p.Name, old) }
	switch {
	case m.Session < SessionMin || m.Session > SessionMax:
		return nil, kerr.InvalidSessionTimeout
	case q.ProtocolType == "", len(g.Members) > 0 && q.ProtocolType != g.Type,
		len(m.Protocols) > protocolsMax, !slices.ContainsFunc(m.Protocols, shared):
		return nil, kerr.InconsistentGroupProtocol
	case !g.fits(m, old), q.MemberID == "" && len(g.pendingIDs) >= metadata.SubscribersMax:
		return nil, kerr.GroupMaxSizeReached
	case g.Assigns && len(g.Members) > 0:
		err, _ = g.checkMixed(m.assignable(), kerr.InconsistentGroupProtocol)
	}
	return old, err
}

// allKnow reports whether all classic members but one support a protocol.
func (g *Group) allKnow(protocol string, except *Member) bool {
	return g.find(func(m *Member) bool { _, knows := m.Metadata(protocol); return !knows && m.Classic() && m != except }) == nil
}

// rejoin replaces the old entry of a member. It returns a response if no rebalance is needed.
func (g *Group) rejoin(old, m *Member, version int16) *kmsg.JoinGroupResponse {
	at := slices.Index(g.Members, old)
	g.Members[at], m.Assignment, m.Epoch, m.Instance = m, old.Assignment, old.Epoch, old.Instance
	if m.ID == old.ID {
		old.refuseWaiting(kerr.RebalanceInProgress)
		same := slices.EqualFunc(old.Protocols, m.Protocols, func(a, b Protocol) bool { return a.Name == b.Name && bytes.Equal(a.Metadata, b.Metadata) })
		// A leader rejoins a stable group when it has seen the topics change, so that starts a
		// rebalance.
		if same && (g.State == Completing || g.State == Stable && at > 0) {
			return g.joined(m)
		}
		return nil
	}
	old.refuseWaiting(kerr.FencedInstanceID)
	g.changed = true
	if g.State != Stable || g.vote() != g.Protocol || !slices.Equal(g.Subscribed(old), g.Subscribed(m)) {
		return nil
	}
	a := g.joined(m)
	a.SkipAssignment = at == 0
	if at == 0 && version < 9 { // An old leader would compute an assignment that no member fetches.
		a.LeaderID, a.Members = old.ID, nil
	}
	return a
}

func (m *Member) refuseWaiting(err *kerr.Error) {
	if m.joining != nil {
		m.joining(RefusedJoin(m.ID, err.Code))
	}
	if m.syncing != nil {
		m.syncing(&kmsg.SyncGroupResponse{ErrorCode: err.Code})
	}
	m.joining, m.syncing = nil, nil
}

// prepare starts a rebalance, unless one is already collecting joins.
func (g *Group) prepare() {
	if g.State == Preparing {
		return
	}
	for _, m := range g.Members {
		if m.syncing != nil {
			m.refuseWaiting(kerr.RebalanceInProgress)
			m.lastHeartbeat = g.env.Now()
		}
	}
	g.State, g.changed = Preparing, true
	g.setDeadline()
}

func (g *Group) setDeadline() {
	var longest time.Duration
	for _, m := range g.Members {
		longest = max(longest, m.Rebalance)
	}
	g.deadline = g.env.Now().Add(longest)
}

// completeJoin starts the next generation if no more joins are awaited.
func (g *Group) completeJoin() {
	if g.State != Preparing {
		return
	}
	now := g.env.Now()
	late := now.After(g.deadline)
	awaited := g.find(func(m *Member) bool { return m.joining == nil && !(late && m.Instance != nil) })
	leader := slices.IndexFunc(g.Members, func(m *Member) bool { return m.joining != nil })
	if awaited != nil || leader < 0 || !late && now.Before(g.initialDelayEnds) {
		return
	}
	g.Members[0], g.Members[leader] = g.Members[leader], g.Members[0]
	g.Generation++
	g.State, g.Protocol, g.changed = Completing, g.vote(), true
	g.setDeadline()
	for _, m := range g.Members {
		m.Assignment, m.Epoch = nil, g.Generation
		if m.joining != nil {
			m.joining(g.joined(m))
			m.joining, m.lastHeartbeat = nil, now
		}
	}
}

// vote selects, among the protocols that all members support, the one that most members prefer.
func (g *Group) vote() (chosen string) {
	shared, votes, most := map[string]bool{}, map[string]int{}, 0
	for _, p := range g.Members[0].Protocols {
		shared[p.Name] = g.allKnow(p.Name, nil)
	}
	for _, m := range g.Members {
		if i := slices.IndexFunc(m.Protocols, func(p Protocol) bool { return shared[p.Name] }); i >= 0 {
			name := m.Protocols[i].Name
			votes[name]++
			if votes[name] > most {
				chosen, most = name, votes[name]
			}
		}
	}
	return chosen
}

func (g *Group) joined(m *Member) *kmsg.JoinGroupResponse {
	a := &kmsg.JoinGroupResponse{
		Generation: g.Generation, ProtocolType: new(g.Type), Protocol: new(g.Protocol), LeaderID: g.Members[0].ID, MemberID: m.ID,
	}
	if m == g.Members[0] {
		for _, m := range g.Members {
			brought, _ := m.Metadata(g.Protocol)
			a.Members = append(a.Members, kmsg.JoinGroupResponseMember{MemberID: m.ID, InstanceID: m.Instance, ProtocolMetadata: brought})
		}
	}
	return a
}
