package coordinator

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// current returns a classic member of this generation, and counts its request as a heartbeat.
func (g *Group) current(id string, instance *string, generation int32) (*Member, *kerr.Error) {
	m, err := g.identify(id, instance)
	switch {
	case err != nil:
		return nil, err
	case !m.Classic():
		return nil, kerr.UnknownMemberID
	case generation != m.Epoch, generation != g.Generation && !g.Assigns:
		return nil, kerr.IllegalGeneration
	}
	m.lastHeartbeat = g.env.Now()
	return m, nil
}

// Sync serves SyncGroup. It calls respond once, at the latest when the leader has sent the
// assignment.
func (g *Group) Sync(q *kmsg.SyncGroupRequest, respond func(*kmsg.SyncGroupResponse)) {
	m, err := g.current(q.MemberID, q.InstanceID, q.Generation)
	switch {
	case err != nil:
	case g.Assigns:
		respond(g.syncMixed(m, q))
		return
	case g.State == Preparing:
		err = kerr.RebalanceInProgress
	case q.ProtocolType != nil && *q.ProtocolType != g.Type, q.Protocol != nil && *q.Protocol != g.Protocol:
		err = kerr.InconsistentGroupProtocol
	case g.State == Completing && m == g.Members[0]:
		err = g.assign(q.GroupAssignment)
	}
	if err != nil {
		respond(&kmsg.SyncGroupResponse{ErrorCode: err.Code})
		return
	}
	m.refuseWaiting(kerr.RebalanceInProgress)
	m.syncing = respond
	for _, m := range g.Members {
		if g.State == Stable && m.syncing != nil {
			m.syncing(&kmsg.SyncGroupResponse{ProtocolType: new(g.Type), Protocol: new(g.Protocol), MemberAssignment: m.Assignment})
			m.syncing, m.lastHeartbeat = nil, g.env.Now()
		}
	}
}

func (g *Group) assign(list []kmsg.SyncGroupRequestGroupAssignment) *kerr.Error {
	given, bytes := map[string][]byte{}, 0
	for _, a := range list {
		given[a.MemberID] = a.MemberAssignment
	}
	for _, m := range g.Members {
		bytes += m.size() + len(given[m.ID])
	}
	if bytes > bytesMax {
		return kerr.GroupMaxSizeReached
	}
	for _, m := range g.Members {
		m.Assignment = slices.Clone(given[m.ID])
	}
	g.State, g.changed = Stable, true
	return nil
}

// Heartbeat serves the Heartbeat of the classic protocol.
func (g *Group) Heartbeat(q *kmsg.HeartbeatRequest) *kerr.Error {
	switch m, err := g.current(q.MemberID, q.InstanceID, q.Generation); {
	case err != nil:
		return err
	case g.Assigns:
		return g.heartbeatMixed(m)
	case g.State == Preparing:
		return kerr.RebalanceInProgress
	}
	return nil
}

// Leave removes a member of either protocol. Admin tools name a static member only by its instance
// id.
func (g *Group) Leave(id string, instance *string) *kerr.Error {
	if _, pendingIDs := g.pendingIDs[id]; pendingIDs {
		delete(g.pendingIDs, id)
		return nil
	}
	if m := g.static(instance); m != nil && id == "" {
		id = m.ID
	}
	gone, err := g.identify(id, instance)
	g.Remove(func(m *Member) bool { return m == gone })
	return err
}

// Subscribed returns the topics of a classic member, sorted.
func (g *Group) Subscribed(m *Member) []string {
	if g.Type != ConsumerType || len(m.Protocols) == 0 {
		return nil
	}
	return TopicsIn(m.Protocols[0].Metadata)
}

// TopicsIn returns the topics in a consumer's subscription metadata, sorted. It reads no further, since clients differ
// in what follows.
func TopicsIn(metadata []byte) (names []string) {
	r := kbin.Reader{Src: metadata}
	r.Int16() // version
	for range r.ArrayLen() {
		if name := r.String(); r.Ok() {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// PartitionsIn reads a consumer's assignment, as far as it can be read.
func PartitionsIn(assignment []byte) map[string][]int32 {
	r := kbin.Reader{Src: assignment}
	r.Int16() // version
	return readPartitions(&r)
}

func readPartitions(r *kbin.Reader) map[string][]int32 {
	topics := map[string][]int32{}
	for range r.ArrayLen() {
		name := r.String()
		for range r.ArrayLen() {
			if p := r.Int32(); r.Ok() {
				topics[name] = append(topics[name], p)
			}
		}
	}
	return topics
}
