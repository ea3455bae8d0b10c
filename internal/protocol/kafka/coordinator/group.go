// Package coordinator is the membership state machine of a Kafka group, for the classic protocol
// and for the protocol "consumer". It does no I/O and starts no goroutine; its host supplies the
// time and new member ids.
//
// The host must hold back all responses while [Group.Changed] is true. It first stores [Group.Encode], from which the
// next coordinator continues with [Restore]. So no member ever sees state that a failover could lose.
package coordinator

import (
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// State is the state of a group, as Kafka names it.
type State string

const (
	Empty       State = "Empty"
	Preparing   State = "PreparingRebalance"  // classic: waits for joins
	Completing  State = "CompletingRebalance" // classic: waits for the leader's assignment
	Reconciling State = "Reconciling"         // consumer: partitions are being reassigned
	Stable      State = "Stable"
)

// ConsumerType is the protocol type of groups that read topics.
const ConsumerType = "consumer"

// bytesMax bounds the metadata and assignments of the members, so that the state of the group can
// be stored.
const bytesMax = metadata.CoordinatorStateMax / 2

// Env is what a group needs from outside.
type Env struct {
	Now func() time.Time
	// NewID returns a string that is unique across all nodes.
	NewID func() string
	// Topics returns the topics that a member's Subscription reads, with their partition counts.
	Topics func(*Member) map[TopicID]int32
	// TopicID and TopicName look up a topic that the member may read.
	TopicID   func(*Member, string) (TopicID, bool)
	TopicName func(*Member, TopicID) (string, bool)
	// InitialDelay is how long the first rebalance waits for another member. Consumers that start together then need one
	// rebalance, and not a second one that waits for a heartbeat.
	InitialDelay time.Duration
	// Timing may be nil for DefaultTiming.
	Timing func() Timing
	// Refused logs why a client cannot join the members of the other protocol.
	Refused func(why string)
}

// Summary is a group without its members.
type Summary struct {
	State    State  `json:"state"`
	Type     string `json:"type,omitempty"`
	Protocol string `json:"protocol,omitempty"` // the selected protocol, or the server-side assignor
	Assigns  bool   `json:"assigns,omitempty"`  // the protocol is "consumer", though members may be classic
	// Checked belongs to the host. Changing it needs no write: a successor repeats the check for the same members.
	Checked Check `json:"checked,omitzero"`
}

// Check is the state of the metadata when the host last looked for members that subscribe to restored topics.
type Check struct {
	Op      uint64 `json:"op"`
	Restore uint64 `json:"restore,omitempty"` // the number of the last restore
	Batches uint64 `json:"batches,omitempty"` // that it had added
}

// Group is the membership of one group. Callers must not write its fields.
type Group struct {
	Summary
	Generation int32
	Members    []*Member // oldest first; the first is the leader

	env              Env
	changed          bool
	pendingIDs       map[string]time.Time // member ids that were handed out, and when they expire
	deadline         time.Time            // of Preparing or Completing
	initialDelayEnds time.Time            // the first rebalance waits until then for more members
}

// Client identifies the sender of a request.
type Client struct {
	Name    string `json:"client"`
	Address string `json:"address"`
	User    uint32 `json:"user"`
	Born    uint64 `json:"born"`
}

// Actor is the client's user.
func (c *Client) Actor() schema.Actor { return schema.Actor{User: c.User, Born: c.Born} }

// Member is a member of either protocol.
type Member struct {
	ID       string  `json:"id"`
	Instance *string `json:"instance,omitempty"` // of a static member
	Client
	Session   time.Duration `json:"session"`
	Rebalance time.Duration `json:"rebalance"`

	Protocols  []Protocol `json:"protocols,omitempty"`
	Assignment []byte     `json:"assignment,omitempty"`

	Subscription
	Epoch    int32             `json:"epoch,omitempty"` // classic: the last generation that it has joined
	Previous int32             `json:"previous,omitempty"`
	Reads    map[TopicID]int32 `json:"reads,omitempty"`
	Target   Assignment        `json:"target,omitempty"`
	Assigned Assignment        `json:"assigned,omitempty"`
	Revoked  Assignment        `json:"revoked,omitempty"` // partitions whose revocation it has not confirmed yet

	lastHeartbeat time.Time
	revokedAt     time.Time
	rejoinBy      time.Time // see requestRejoin
	joining       func(*kmsg.JoinGroupResponse)
	syncing       func(*kmsg.SyncGroupResponse)
}

// Changed reports whether the state must be stored again since the last Encode.
func (g *Group) Changed() bool { return g.changed }

// Idle reports whether the group needs no Tick.
func (g *Group) Idle() bool { return len(g.Members)+len(g.pendingIDs) == 0 }

// ForgetNewIDs stops waiting for the clients that were given a member id and have not joined with it.
func (g *Group) ForgetNewIDs() { clear(g.pendingIDs) }

func (g *Group) RemoveAll() { g.Remove(func(*Member) bool { return true }) }

// Tick expires sessions, rebalances and unused member ids.
func (g *Group) Tick() {
	if g.Idle() && g.State == Empty {
		return
	}
	now := g.env.Now()
	maps.DeleteFunc(g.pendingIDs, func(_ string, until time.Time) bool { return now.After(until) })
	late := (g.State == Preparing || g.State == Completing) && now.After(g.deadline)
	g.Remove(func(m *Member) bool {
		switch {
		case m.joining != nil, m.syncing != nil:
			return false
		case len(m.Revoked) > 0 && now.Sub(m.revokedAt) > m.Rebalance, !m.rejoinBy.IsZero() && now.After(m.rejoinBy):
			return true
		case late && (m.Instance == nil || g.State == Completing): // A static member may miss a rebalance.
			return true
		}
		return now.Sub(m.lastHeartbeat) > m.Session
	})
	g.completeJoin()
}

// Remove removes members, and starts a rebalance among the others.
func (g *Group) Remove(gone func(*Member) bool) {
	n := len(g.Members)
	g.Members = slices.DeleteFunc(g.Members, func(m *Member) bool {
		if !gone(m) {
			return false
		}
		m.refuseWaiting(kerr.UnknownMemberID)
		return true
	})
	if len(g.Members) == n {
		return
	}
	g.changed = true
	switch {
	case len(g.Members) == 0:
		g.Generation++
		g.State, g.Protocol = Empty, ""
	case g.Assigns:
		g.retarget()
	default:
		g.prepare()
		g.completeJoin()
	}
}

func (g *Group) find(is func(*Member) bool) *Member {
	if i := slices.IndexFunc(g.Members, is); i >= 0 {
		return g.Members[i]
	}
	return nil
}

func (g *Group) member(id string) *Member { return g.find(func(m *Member) bool { return m.ID == id }) }

func (g *Group) static(instance *string) *Member {
	if instance == nil {
		return nil
	}
	return g.find(func(m *Member) bool { return m.Instance != nil && *m.Instance == *instance })
}

// identify returns the member that sends a request.
func (g *Group) identify(id string, instance *string) (*Member, *kerr.Error) {
	switch m, holder := g.member(id), g.static(instance); {
	case holder != nil && holder != m:
		return nil, kerr.FencedInstanceID
	case m == nil, instance != nil && holder == nil:
		return nil, kerr.UnknownMemberID
	default:
		return m, nil
	}
}

// MayCommit returns nil if the sender of an OffsetCommit may commit.
func (g *Group) MayCommit(q *kmsg.OffsetCommitRequest) *kerr.Error {
	if q.Generation < 0 && len(g.Members) == 0 {
		return nil
	}
	if m := g.member(q.MemberID); !g.Assigns || m != nil && m.Classic() {
		_, err := g.current(q.MemberID, q.InstanceID, q.Generation)
		if err == nil && g.State == Completing {
			return kerr.RebalanceInProgress
		}
		return err
	}
	err := g.HasEpoch(q.MemberID, q.Generation)
	if err != kerr.UnknownMemberID && q.Version < 9 {
		return kerr.UnsupportedVersion
	}
	return err
}

// MayCommitInTransaction is MayCommit for the offsets of a transaction. As in Kafka, it passes while a rebalance completes,
// and if the request names no member.
func (g *Group) MayCommitInTransaction(q *kmsg.TxnOffsetCommitRequest) *kerr.Error {
	if q.Version < 3 || q.Generation < 0 && q.MemberID == "" && q.InstanceID == nil {
		return nil
	}
	if m := g.member(q.MemberID); !g.Assigns || m != nil && m.Classic() {
		_, err := g.current(q.MemberID, q.InstanceID, q.Generation)
		return err
	}
	if err := g.HasEpoch(q.MemberID, q.Generation); err != kerr.StaleMemberEpoch {
		return err
	}
	return kerr.IllegalGeneration
}

// fits reports whether the group stays within its limits if m replaces the member in the argument instead, which may be
// nil.
func (g *Group) fits(m, instead *Member) bool {
	members, bytes := 1, m.size()
	for _, other := range g.Members {
		if other != instead {
			members, bytes = members+1, bytes+other.size()
		}
	}
	return members <= metadata.SubscribersMax && bytes <= bytesMax
}

func (m *Member) size() int {
	const entry = 32
	n := 8*entry + len(m.ID) + len(m.Name) + len(text(m.Instance)) + len(m.Assignment) + len(m.Regex) + len(text(m.Rack))
	for _, p := range m.Protocols {
		n += entry + len(p.Name) + len(p.Metadata)
	}
	for _, name := range m.Topics {
		n += entry + len(name)
	}
	return n
}

func text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

func millis(n int32) time.Duration { return time.Duration(n) * time.Millisecond }

// Code returns the code of an error, or 0 for nil.
func Code(err *kerr.Error) int16 {
	if err == nil {
		return 0
	}
	return err.Code
}
