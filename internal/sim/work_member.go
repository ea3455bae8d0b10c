package sim

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/protocol/kafka/coordinator"
)

type memberProtocol string

const (
	protocolEager       memberProtocol = "eager"       // classic; gives up all partitions before it joins
	protocolCooperative memberProtocol = "cooperative" // classic; keeps them
	protocolConsumer    memberProtocol = "consumer"
)

// turnMax is the longest pause between two requests of a member that has not stalled.
const turnMax = 120 * millisecond

// groupMember is one process of a Kafka consumer that subscribes to all topics. It has one request in flight at a time.
type groupMember struct {
	client
	group    *kafkaGroup
	protocol memberProtocol
	instance *string // nil unless it is static

	id        string
	epoch     int32        // or generation
	inStep    bool         // False: it must join again, or send a heartbeat with all fields.
	topics    []kafkaTopic // when it last subscribed
	claims    []*claim
	confirmed string // the last assignment in a heartbeat; it responds to another one with its partitions
	servedBy  *node  // the coordinator of its last commit
}

type topicPartition struct {
	topic string
	index int32
}

// claim is a period in which a member believes that it owns a partition.
type claim struct {
	topicPartition
	id      coordinator.TopicID // zero for a classic member
	member  *groupMember
	fetched bool
	resumed int  // the serial of the commit that it has fetched
	revoked bool // The member may still commit before it lets go.
}

func (g *kafkaGroup) start(c client, instance *string) {
	m := &groupMember{client: c, group: g, protocol: pick(c.rng, g.protocols...), instance: instance}
	// A static member may miss a rebalance and join the next. If it kept its partitions, it would not notice their other owner.
	if instance != nil && m.protocol == protocolCooperative {
		m.protocol = protocolEager
	}
	g.members = append(g.members, m)
	m.later()
}

func (m *groupMember) String() string {
	return fmt.Sprintf("%s member %d (%q, epoch %d) of %s", m.protocol, m.index, m.id, m.epoch, m.group.name)
}

func (m *groupMember) later() { m.w.after(between(m.rng, 1, turnMax), m.turn) }

func (m *groupMember) end() {
	m.group.members = slices.DeleteFunc(m.group.members, func(other *groupMember) bool { return other == m })
}

func (m *groupMember) turn() {
	w, g, view := m.w, m.group, m.w.model.metadata.View()
	if w.loadEnded && !g.settled && w.rebalances.unstable(g) == "" {
		g.settled = true
		w.cover.RebalancesSettled++
	}
	ready := view.Bootstrapped()
	m.inStep = m.inStep && slices.Equal(m.topics, w.rebalances.topics)
	if oneIn(m.rng, 3) {
		m.release()
	}
	switch {
	case g.settled, w.loadEnded && !ready:
		m.end()
	case !ready || !m.mayAct():
		m.later()
	case !w.rebalances.calm && oneIn(m.rng, w.plan.work.rebalances.churn):
		m.interrupt()
	case slices.ContainsFunc(m.claims, func(c *claim) bool { return !c.fetched }):
		m.fetchOffsets(m.keepMembership)
	case oneIn(m.rng, 2):
		m.commitOffsets(m.keepMembership)
	default:
		m.keepMembership()
	}
}

func (m *groupMember) keepMembership() {
	switch {
	case m.protocol == protocolConsumer:
		m.consumerHeartbeat()
	case m.inStep:
		m.heartbeat()
	default:
		m.joinGroup()
	}
}

// interrupt stalls or restarts the process. After a stall it first commits, whatever has become of its partitions.
func (m *groupMember) interrupt() {
	stall := between(m.rng, 1, 2*m.w.plan.work.rebalances.session)
	switch m.rng.IntN(4) {
	case 0:
		m.w.after(stall, func() { m.commitOffsets(m.later) })
	case 1: // It is taken for dead.
		m.w.after(stall, func() { m.commitOffsets(m.end) })
		m.group.start(m.client, m.instance)
	default:
		m.claims = nil
		restart := func() {
			m.end()
			m.group.start(m.client, m.instance)
		}
		ask(m, m.leaveRequest(), restart, func(kmsg.Response) { restart() })
	}
}

// ask sends a request to the coordinator, and calls lost if there is no response.
func ask[R kmsg.Response](m *groupMember, q kmsg.Request, lost func(), then func(R)) {
	if leader, known := m.leader(); known {
		m.moveTo(leader)
	}
	n, what := m.node, kmsg.NameForKey(q.Key())
	root, _ := m.w.model.metadata.View().User(galgo.NumericID(metadata.RootUser))
	connected, hangUp := context.WithCancel(context.Background())
	request(&m.client, what, func(_ context.Context, conn *broker.Conn) (none R) {
		if connected.Err() != nil { // Kafka's protocol does not protect a member from its own earlier requests.
			return none
		}
		return n.groupServer.Serve(connected, conn, root.Actor(), strconv.Itoa(m.index), q).(R)
	}, func(response R, f attemptResult) {
		hangUp()
		m.w.logf("%v: %s at %v: outcome %d", m, what, n, f)
		if f == responded {
			then(response)
			return
		}
		m.move()
		lost()
	})
}

// accepted reports whether a code means success, and otherwise reacts to it as a client does.
func (m *groupMember) accepted(code int16) bool {
	err := kerr.TypedErrorForCode(code)
	if err == nil {
		return true
	}
	m.w.logf("%v gets %s", m, err.Message)
	switch err {
	case kerr.UnknownMemberID, kerr.FencedInstanceID:
		m.id, m.epoch, m.claims, m.inStep = "", 0, nil, false
	case kerr.IllegalGeneration, kerr.FencedMemberEpoch:
		m.epoch, m.claims, m.inStep = 0, nil, false
	case kerr.RebalanceInProgress, kerr.StaleMemberEpoch, kerr.MemberIDRequired, kerr.UnreleasedInstanceID:
		m.inStep = false
	case kerr.NotCoordinator, kerr.CoordinatorNotAvailable:
		m.move()
	case kerr.CoordinatorLoadInProgress, kerr.UnknownTopicOrPartition:
	default:
		m.w.fail("rebalances", "%v keeps the rules, but gets %v", m, err)
	}
	return false
}

func (m *groupMember) claimOf(p topicPartition) *claim {
	if i := slices.IndexFunc(m.claims, func(c *claim) bool { return c.topicPartition == p }); i >= 0 {
		return m.claims[i]
	}
	return nil
}

// assign takes the new partitions of an assignment at once, and marks those that it lacks for release.
func (m *groupMember) assign(assignment []*claim) {
	for _, c := range m.claims {
		c.revoked = true
	}
	for _, c := range assignment {
		m.w.logf("%v is assigned %v", m, c.topicPartition)
		if held := m.claimOf(c.topicPartition); held != nil {
			held.revoked, held.id = false, c.id
		} else {
			c.member, m.claims = m, append(m.claims, c)
		}
	}
	m.w.rebalances.checkOwners(m)
}

func (m *groupMember) release() {
	had := len(m.claims)
	m.claims = slices.DeleteFunc(m.claims, func(c *claim) bool { return c.revoked })
	m.inStep = m.inStep && len(m.claims) == had
}

func (m *groupMember) fetchOffsets(then func()) {
	claims := slices.DeleteFunc(slices.Clone(m.claims), func(c *claim) bool { return c.fetched })
	q, acked := &kmsg.OffsetFetchRequest{Version: 7, Group: m.group.name}, maps.Clone(m.group.acked)
	for _, c := range claims {
		q.Topics = append(q.Topics, kmsg.OffsetFetchRequestTopic{Topic: c.topic, Partitions: []int32{c.index}})
	}
	ask(m, q, then, func(a *kmsg.OffsetFetchResponse) {
		defer then()
		if !m.accepted(a.ErrorCode) {
			return
		}
		for i, c := range claims {
			if p := a.Topics[i].Partitions[0]; m.accepted(p.ErrorCode) {
				c.fetched, c.resumed = true, serialOf(*p.Metadata)
				m.w.rebalances.checkNotLost(c, "OffsetFetch", c.resumed, acked[c.topicPartition])
			}
		}
	})
}

func (m *groupMember) emptyCommit() *kmsg.OffsetCommitRequest {
	return &kmsg.OffsetCommitRequest{Version: 9, Group: m.group.name, MemberID: m.id, InstanceID: m.instance, Generation: m.epoch}
}

// commitOffsets gives each commit of the run a serial number as its offset. It is also its text, which no offset epoch shifts.
func (m *groupMember) commitOffsets(then func()) {
	r, q := m.w.rebalances, m.emptyCommit()
	for _, c := range m.claims {
		if c.fetched {
			r.commits = append(r.commits, c)
			p := kmsg.OffsetCommitRequestTopicPartition{Partition: c.index, Offset: int64(len(r.commits)), LeaderEpoch: metadata.NoEpoch, Metadata: new(strconv.Itoa(len(r.commits)))}
			q.Topics = append(q.Topics, kmsg.OffsetCommitRequestTopic{Topic: c.topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{p}})
		}
	}
	if len(q.Topics) == 0 {
		then()
		return
	}
	ask(m, q, then, func(a *kmsg.OffsetCommitResponse) {
		for i, t := range a.Topics {
			if m.accepted(t.Partitions[0].ErrorCode) {
				r.checkAcknowledged(int(q.Topics[i].Partitions[0].Offset))
				if m.servedBy != nil && m.servedBy != m.node {
					m.w.cover.RebalanceFailovers++
				}
				m.servedBy = m.node
			}
		}
		if len(m.claims) == 0 {
			m.w.cover.RebalanceFenced++
		}
		then()
	})
}
