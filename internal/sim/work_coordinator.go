package sim

import (
	"context"
	"slices"
	"time"

	"galgo/internal/broker"
	"galgo/internal/broker/groups"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// memberTimeout is how long the member of a coordinated group stays after its join.
const memberTimeout = time.Second

// singleMember is the smallest protocol that a coordinator can host: a group has at most one member,
// and each change begins a generation. It reaches deletions, moved offsets and transactions in few steps. For Kafka's protocols, see groupMember.
type singleMember struct {
	host       *groups.Host[*singleMember]
	generation uint32
	member     string // Empty if there is none.
	user       schema.Actor
	topic      uint64
	joined     time.Time
	changed    bool
	// committed has this host's offset commits by partition, because the commits of the current
	// batch are not in its metadata view yet. The map is never iterated, so its order does not
	// affect determinism.
	committed map[uint64]int64
}

func restoreSingleMember(h *groups.Host[*singleMember], generation uint32, state []byte) *singleMember {
	return &singleMember{host: h, generation: generation, member: string(state), joined: h.Now(), committed: map[uint64]int64{}}
}

func (m *singleMember) set(member string) {
	m.member, m.joined, m.changed = member, m.host.Now(), true
	m.generation++
}

func (m *singleMember) Tick() {
	if m.member != "" && m.host.Now().Sub(m.joined) > memberTimeout {
		m.RemoveAll()
	}
}

func (m *singleMember) Snapshot() (uint32, []byte) {
	if !m.changed {
		m.generation++ // So that the ledger can require a new generation of every snapshot.
	}
	m.changed = false
	return m.generation, []byte(m.member)
}

func (m *singleMember) Subscribers() []metadata.TopicSubscribers {
	if m.member == "" {
		return nil
	}
	return []metadata.TopicSubscribers{{Topic: m.topic, Members: []metadata.Subscriber{{Client: m.member, Partitions: []uint32{0}}}}}
}

func (m *singleMember) Size() (int, schema.Actor) { return min(len(m.member), 1), m.user }
func (m *singleMember) Changed() bool             { return m.changed }
func (m *singleMember) Idle() bool                { return m.member == "" }
func (m *singleMember) Rebalancing() bool         { return false }
func (m *singleMember) ForgetNewIDs()             {}
func (m *singleMember) RemoveAll()                { m.set("") }

// coordinate sends a request about a coordinated group: a join, a leave, commits or its deletion.
func (c *client) coordinate() {
	n := c.node
	if !n.open {
		c.move()
		return
	}
	view := n.engine.View()
	c.w.model.kafka.read(c.w, n, view)
	if c.guest || c.session.epoch == 0 {
		return
	}
	if leader, known := n.engine.MetadataLeader(); known && leader != n.id {
		c.moveTo(c.w.nodes[leader]) // As after Kafka's FindCoordinator.
		n = c.node
	}
	name, run := pick(c.rng, "k0", "k1"), c.changeGroup
	for g := range view.AllConsumerGroups() {
		// A commit moves the offsets of a native group to the metadata. Only one run in three does
		// that, and mostly after the group has had members, so that offsets stored in partitions
		// are tested too.
		if c.w.seed%3 == 0 && g.Subscription == nil && len(g.Members) == 0 && (g.Generation > 1 || oneIn(c.rng, 10)) {
			name = g.Name
			run = func(h *groups.Host[*singleMember], sent *sentCommits) {
				if p, ok := h.View().PartitionAt(g.Stream, g.Topic, 0); ok {
					c.commit(h, p, sent)
				}
			}
			break
		}
	}
	c.begun()
	request(c, "coordinate", func(ctx context.Context, _ *broker.Conn) groups.Refusal {
		if c.w.seed%2 == 1 && view.Op()%3 == 0 {
			commitInManyGroups(n, c.actor)
		}
		var sent sentCommits
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer n.tasks.AfterFunc(duration(2*c.w.plan.work.timeout), cancel).Stop()
		_, refusal, _ := groups.Do(ctx, n.coordinator, name, func(h *groups.Host[*singleMember], respond func(struct{})) {
			run(h, &sent)
			respond(struct{}{})
		})
		if refusal == 0 {
			c.w.model.kafka.acknowledged(c.w, name, sent)
		}
		return refusal
	}, func(refusal groups.Refusal, f attemptResult) {
		c.done()
		if f != responded || refusal == groups.NotCoordinator {
			c.move()
		}
	})
}

// commitInManyGroups commits in more groups at once than get an operation each, so that some share one.
func commitInManyGroups(n *node, by schema.Actor) {
	for _, name := range []string{"k2", "k3", "k4", "k5", "k6", "k7", "k8"} {
		n.tasks.Go(func() {
			var sent sentCommits
			_, refusal, _ := groups.Do(context.Background(), n.coordinator, name, func(h *groups.Host[*singleMember], respond func(struct{})) {
				for p := range h.View().AllPartitions() {
					sent.add(n.w, h, by, p, metadata.CommitIn(p, h.Group().advance(p, 1), 0, name))
					break
				}
				respond(struct{}{})
			})
			if refusal == 0 {
				n.w.model.kafka.acknowledged(n.w, name, sent)
			}
		})
	}
}

// changeGroup runs on the group's coordinator (groups.Host).
func (c *client) changeGroup(h *groups.Host[*singleMember], sent *sentCommits) {
	partitions, m := slices.Collect(h.View().AllPartitions()), h.Group()
	switch {
	case oneIn(c.rng, 20):
		h.Delete(c.actor, "")
		return
	case len(partitions) == 0:
	case oneIn(c.rng, 6):
		m.user, m.topic = c.actor, partitions[0].Group
		m.set(c.String())
	case oneIn(c.rng, 5):
		m.RemoveAll()
	}
	for _, p := range partitions {
		if oneIn(c.rng, 2) {
			c.commit(h, p, sent)
		}
	}
}

// advance returns an offset that is at least as high as every offset that the coordinator knows of.
func (m *singleMember) advance(p *metadata.Partition, by int64) int64 {
	m.committed[p.Group] = max(m.committed[p.Group], commitsIn(m.host.View())[commitKeyIn(m.host.Name(), p)].Next) + by
	return m.committed[p.Group]
}

func (c *client) commit(h *groups.Host[*singleMember], p *metadata.Partition, sent *sentCommits) {
	commit := metadata.CommitIn(p, h.Group().advance(p, c.rng.Int64N(100)), int32(c.index), c.String())
	commit.Forget = oneIn(c.rng, 20)
	sent.add(c.w, h, c.actor, p, commit)
}

func (sent *sentCommits) add(w *world, h *groups.Host[*singleMember], by schema.Actor, p *metadata.Partition, commit metadata.Commit) {
	t, _ := h.View().TopicOf(p)
	if h.View().IsRestoringGroup(p.Group) {
		w.model.kafka.duringRestore[loggedCommit{h.Name(), commit}] = true
	}
	h.BeginCommits(by, "")
	accepted := h.Commit(t, commit, groups.ReportFunc(func(result metadata.CommitResult) {
		sent.pending--
		if result == metadata.CommitDone {
			sent.done = append(sent.done, commit)
		}
	}))
	if accepted {
		sent.pending++
	}
}
