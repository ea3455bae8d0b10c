package coordinator

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// classicConsumer reads the topic a with the classic protocol.
type classicConsumer struct {
	cooperative bool
	instance    *string
	id          string
	generation  int32
	owns        []int32
	keeps       []int32 // of its partitions, when it next joins
	joined      *kmsg.JoinGroupResponse
	synced      *kmsg.SyncGroupResponse
	consuming   bool
}

func minus(list, other []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(list), func(p int32) bool { return slices.Contains(other, p) })
}

func (c *classicConsumer) request() *kmsg.JoinGroupRequest {
	s := kmsg.ConsumerMemberMetadata{Version: 1, Topics: []string{"a"}, OwnedPartitions: []kmsg.ConsumerMemberMetadataOwnedPartition{{Topic: "a", Partitions: c.owns}}}
	q := joinOf(c.id, c.instance, "x")
	q.Version, q.ProtocolType, q.Protocols[0].Metadata = 9, ConsumerType, s.AppendTo(nil)
	return q
}

// plan is the leader's assignor. It withholds a partition that another member still owns.
func plan(members []kmsg.JoinGroupResponseMember) (list []kmsg.SyncGroupRequestGroupAssignment) {
	for i, m := range members {
		var share []int32
		for p := i; p < 6; p += len(members) {
			share = append(share, int32(p))
		}
		for _, other := range members {
			if s, _ := subscriptionIn(other.ProtocolMetadata); other.MemberID != m.MemberID {
				share = minus(share, s.owned["a"])
			}
		}
		a := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "a", Partitions: share}}}
		list = append(list, kmsg.SyncGroupRequestGroupAssignment{MemberID: m.MemberID, MemberAssignment: a.AppendTo(nil)})
	}
	return list
}

func (c *classicConsumer) disconnect() {
	if !c.consuming {
		c.joined, c.synced = nil, nil
	}
}

func (c *classicConsumer) fail(code int16) {
	c.joined, c.synced, c.consuming = nil, nil, false
	if code != kerr.RebalanceInProgress.Code {
		c.owns, c.keeps = nil, nil
	}
	if code == kerr.UnknownMemberID.Code {
		c.id = ""
	}
}

func (c *classicConsumer) step(r *rig) {
	switch {
	case c.consuming:
		if code := Code(r.Heartbeat(&kmsg.HeartbeatRequest{MemberID: c.id, Generation: c.generation})); code != 0 {
			c.fail(code)
		}
	case c.joined == nil:
		if c.owns = c.keeps; !c.cooperative {
			c.owns = nil
		}
		c.joined = r.join(c.request())
	case c.joined.ErrorCode == kerr.MemberIDRequired.Code:
		c.id, c.joined = c.joined.MemberID, nil
	case c.joined.ErrorCode != 0:
		c.fail(c.joined.ErrorCode)
	case c.joined.Protocol == nil:
	case c.synced == nil:
		a := new(kmsg.SyncGroupResponse)
		c.id, c.generation, c.synced = c.joined.MemberID, c.joined.Generation, a
		q := &kmsg.SyncGroupRequest{MemberID: c.id, Generation: c.generation, Protocol: c.joined.Protocol, GroupAssignment: plan(c.joined.Members)}
		r.Sync(q, func(got *kmsg.SyncGroupResponse) { *a = *got })
	case c.synced.ErrorCode != 0:
		c.fail(c.synced.ErrorCode)
	case c.synced.Protocol != nil:
		c.keeps = PartitionsIn(c.synced.MemberAssignment)["a"]
		revoking := minus(c.owns, c.keeps)
		c.owns, c.consuming = slices.Concat(c.keeps, revoking), len(revoking) == 0
		c.joined, c.synced = nil, nil
	}
}

// process is a program that may come back with another protocol whenever it restarts.
type process struct {
	instance *string
	classic  *classicConsumer
	consumer *consumerPlayer
}

func (p *process) start(r *rig, kind int) {
	p.classic, p.consumer = &classicConsumer{cooperative: kind == 1, instance: p.instance}, nil
	if kind == 2 {
		p.classic, p.consumer = nil, &consumerPlayer{ConsumerGroupHeartbeatRequest: beatOf(r.env.NewID(), "a")}
		p.consumer.InstanceID = p.instance
	}
}

func (p *process) restart(r *rig, rng *rand.Rand) {
	if id, _, _ := p.claim(); rng.IntN(3) > 0 {
		r.Leave(id, nil)
	}
	p.start(r, rng.IntN(3))
}

func (p *process) disconnect() {
	if p.classic != nil {
		p.classic.disconnect()
	} else {
		p.consumer.disconnect()
	}
}

func (p *process) step(r *rig, losesAnswer bool) {
	if p.classic == nil {
		p.consumer.step(r, losesAnswer)
		p.consumer.InstanceID = p.instance
	} else if p.classic.step(r); losesAnswer {
		p.classic.disconnect()
	}
}

// claim returns the partitions that the process reads, and what it would commit them with.
func (p *process) claim() (id string, epoch int32, partitions []int32) {
	if p.classic != nil {
		return p.classic.id, p.classic.generation, p.classic.owns
	}
	for _, t := range p.consumer.Topics {
		partitions = append(partitions, t.Partitions...)
	}
	return p.consumer.MemberID, p.consumer.MemberEpoch, partitions
}

// owners fails the test if two processes read a partition and may commit it. It returns how many partitions are read.
func (r *rig) owners(processes []*process) int {
	r.t.Helper()
	owners := map[int32]string{}
	for _, p := range processes {
		id, epoch, partitions := p.claim()
		m := r.member(id)
		if m == nil {
			continue
		}
		heard := m.lastHeartbeat
		if r.commit(id, epoch) != 0 {
			partitions = nil
		}
		m.lastHeartbeat = heard // The check is no sign of life.
		for _, partition := range partitions {
			if other, taken := owners[partition]; taken {
				r.t.Fatalf("%s and %s have partition %d", other, id, partition)
			}
			owners[partition] = id
		}
	}
	return len(owners)
}

func TestNoPartitionHasTwoOwnersWhileProtocolsChange(t *testing.T) {
	eachSeed(t, func(r *rig, rng *rand.Rand) {
		processes := []*process{{}, {}, {instance: new("i")}, {}}[:2+rng.IntN(3)]
		for _, p := range processes {
			p.start(r, rng.IntN(2))
		}
		for range 4 {
			play(r, rng, processes, func() { r.owners(processes) })
			mixed := slices.ContainsFunc(processes, func(p *process) bool { return p.consumer != nil })
			r.is(fmt.Sprint(6, mixed), r.owners(processes), r.Assigns)
		}
	})
}

// settle runs the processes, and checks them after each step.
func (r *rig) settle(steps int, processes ...*process) {
	for i := range steps {
		processes[i%len(processes)].step(r, false)
		r.pass(50 * time.Millisecond)
		r.owners(processes)
	}
}

// A cooperative member has no assignment between its join and its sync, and reads all the same.
func TestUpgradeInEveryPhaseOfARebalance(t *testing.T) {
	for steps := range 40 {
		r, a, b, c := newRig(t), new(process), new(process), new(process)
		a.start(r, 1)
		r.settle(20, a)
		b.start(r, 1)
		r.settle(steps, a, b)
		c.start(r, 2)
		for range 8 {
			c.step(r, false)
			r.owners([]*process{a, b, c})
		}
		r.settle(60, a, b, c)
		r.is("Stable 6 2 2", r.State, r.owners([]*process{a, b, c}), len(a.classic.owns), len(b.classic.owns))
	}
}

func TestClassicMemberOfAMixedGroupIsFenced(t *testing.T) {
	r, a, b := newRig(t), new(process), new(process)
	a.start(r, 0)
	r.settle(20, a)
	b.start(r, 2)
	b.step(r, false)
	id, was, _ := a.claim()
	r.is("0 22 25", r.commit(id, was), r.commit(id, r.Generation), r.commit("", -1))
	r.settle(20, a, b)
	r.is("22 0", r.commit(id, was), r.commit(id, a.classic.generation))
	q := beatOf(id, "a")
	q.MemberEpoch = a.classic.generation
	r.is("25 25", r.ConsumerHeartbeat(Client{}, q).ErrorCode, r.beat(&kmsg.JoinGroupResponse{MemberID: b.consumer.MemberID, Generation: r.Generation}))

	// Its heartbeats go on, and it does not rejoin.
	r.partitions["a"] = 8
	hung := &kmsg.JoinGroupResponse{MemberID: id, Generation: a.classic.generation}
	for _, want := range []string{"27", "27", "25"} {
		r.is(want, r.beat(hung))
		r.pass(3 * time.Second)
	}
}

func TestProtocolsThatCannotMix(t *testing.T) {
	streams := new(classicConsumer).request()
	streams.Version, streams.Protocols[0].Metadata = 3, (&kmsg.ConsumerMemberMetadata{Topics: []string{"a"}, UserData: []byte{1}}).AppendTo(nil)
	for _, tc := range []struct {
		join          *kmsg.JoinGroupRequest
		first, second string
	}{{streams, "69 1 1", "23 1 1"}, {joinOf("", nil, "x"), "69 1 1", "23 1 0"}} {
		r := newRig(t)
		r.join(tc.join)
		r.is(tc.first, r.ConsumerHeartbeat(Client{}, beatOf("m", "a")).ErrorCode, len(r.Members), r.refusals)
		r = newRig(t)
		r.ConsumerHeartbeat(Client{}, beatOf("m", "a"))
		r.is(tc.second, r.join(tc.join).ErrorCode, len(r.Members), r.refusals)
	}
}
