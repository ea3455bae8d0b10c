package sim

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/broker/groups"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/kafka/coordinator"
)

func kafkaTopicOf(v *metadata.View, p *metadata.Partition) kafkaTopic {
	t, _ := v.TopicOf(p)
	s, _ := v.Stream(galgo.NumericID(t.Stream))
	id := topicname.NewID(t.CreatedAt, t.Stream, t.ID)
	return kafkaTopic{topicname.Of(s.Name, t.Name, id), coordinator.TopicID(id), int32(t.Partitions), p.PurgeGeneration}
}

// learnTopics runs after each metadata op.
func (r *rebalances) learnTopics(v *metadata.View) {
	if r.w.plan.work.rebalances.groups == 0 {
		return
	}
	var topics []kafkaTopic
	for p := range v.AllPartitions() {
		if p.ID > 0 {
			continue
		}
		t := kafkaTopicOf(v, p)
		if name, known := r.names[t.id]; known && name != t.name || v.IsRestoringGroup(p.Group) {
			r.disturbed[t.name] = true
		}
		topics, r.names[t.id] = append(topics, t), t.name
	}
	for _, was := range r.topics {
		if !slices.ContainsFunc(topics, func(t kafkaTopic) bool {
			t.partitions = min(t.partitions, was.partitions)
			return t == was
		}) {
			r.disturbed[was.name] = true
		}
	}
	r.topics = topics
}

// storedGroup returns a group as the next coordinator would find it.
func storedGroup(v *metadata.View, name string) *coordinator.Group {
	stored := groups.Stored(v, name)
	return coordinator.Restore(coordinator.Env{Now: func() time.Time { return time.Time{} }}, int32(stored.Generation), stored.CoordinatorState)
}

// checkOwners checks that a member shares no partition with another one, unless one of the two is fenced.
func (r *rebalances) checkOwners(m *groupMember) {
	mayCommit := func(m *groupMember) bool {
		return storedGroup(r.w.model.metadata.View(), m.group.name).MayCommit(m.emptyCommit()) == nil
	}
	for _, other := range m.group.members {
		for _, c := range m.claims {
			if other != m && !r.disturbed[c.topic] && other.claimOf(c.topicPartition) != nil && mayCommit(other) && mayCommit(m) {
				r.w.fail("rebalances", "%v and %v both own %v, and both may commit", m, other, c.topicPartition)
			}
		}
	}
}

// serialOf returns the number of a commit from its text, or 0 if there is no commit.
func serialOf(text string) int {
	serial, _ := strconv.Atoi(text)
	return serial
}

// checkStored checks a commit that the log has accepted, without asking the coordinator who may commit. It may replace only
// a commit of the same member, or the one that the member has fetched when it got the partition.
func (r *rebalances) checkStored(previous, next schema.CommittedOffset) {
	c, replaced := r.commits[serialOf(next.Text)-1], serialOf(previous.Text)
	if r.disturbed[c.topic] || replaced == 0 {
		return
	}
	switch by := r.commits[replaced-1].member; {
	case replaced > serialOf(next.Text), by != c.member && replaced != c.resumed:
		r.w.fail("rebalances", "commit %s of %v, which has resumed %v at commit %d, overwrites commit %d of %v", next.Text, c.member, c.topicPartition, c.resumed, replaced, by)
	case by != c.member:
		r.w.cover.RebalanceHandOvers++
	}
}

// checkAcknowledged checks that the metadata has a commit, or a later one, when its member gets the response.
func (r *rebalances) checkAcknowledged(serial int) {
	c, v := r.commits[serial-1], r.w.model.metadata.View()
	g := c.member.group
	g.acked[c.topicPartition] = max(g.acked[c.topicPartition], serial)
	for p := range v.AllPartitions() {
		if int32(p.ID) == c.index && kafkaTopicOf(v, p).name == c.topic {
			r.checkNotLost(c, "the metadata", serialOf(r.w.model.kafka.now[commitKeyIn(g.name, p)].Text), serial)
		}
	}
}

func (r *rebalances) checkNotLost(c *claim, where string, found, acked int) {
	if found < acked && !r.disturbed[c.topic] {
		r.w.fail("rebalances", "%v: %s has commit %d in %v, but commit %d was acknowledged", c.member, where, found, c.topicPartition, acked)
	}
}

// checkState checks the state that a coordinator has written, and counts the migrations between the protocols.
func (r *rebalances) checkState(name string, was *metadata.CoordinatedGroup, is *metadata.Rebalance) {
	switch from, to := coordinator.SummaryOf(was.CoordinatorState), coordinator.SummaryOf(is.CoordinatorState); {
	case is.Generation < was.Generation:
		r.w.fail("rebalances", "group %s goes back from generation %d to %d", name, was.Generation, is.Generation)
	case was.Members == 0:
	case to.Assigns && !from.Assigns:
		r.w.cover.RebalanceUpgrades++
	case from.Assigns && !to.Assigns:
		r.w.cover.RebalanceDowngrades++
	}
}

// unstable returns "" if a group is stable, and each partition has one owner that may commit.
func (r *rebalances) unstable(g *kafkaGroup) string {
	stored := storedGroup(r.w.model.metadata.View(), g.name)
	if stored.State != coordinator.Stable || len(stored.Members) != len(g.members) {
		return fmt.Sprintf("group %s is %s with %d of %d members", g.name, stored.State, len(stored.Members), len(g.members))
	}
	owners := map[topicPartition]int{}
	for _, m := range g.members {
		if err := stored.MayCommit(m.emptyCommit()); err != nil {
			return fmt.Sprintf("%v may not commit: %v", m, err)
		}
		for _, c := range m.claims {
			owners[c.topicPartition]++
		}
	}
	for _, t := range r.topics {
		for i := range t.partitions {
			if p := (topicPartition{t.name, i}); owners[p] != 1 {
				return fmt.Sprintf("%v has %d owners in group %s", p, owners[p], g.name)
			}
		}
	}
	return ""
}

// waitsFor returns "" once each group has settled, and the sessions of its members have expired after that.
func (r *rebalances) waitsFor() string {
	for _, g := range r.groups {
		if len(g.members) > 0 {
			return fmt.Sprintf("the members of group %s have not stopped: %s", g.name, r.unstable(g))
		}
		if n := groups.Stored(r.w.model.metadata.View(), g.name).Members; n > 0 {
			return fmt.Sprintf("group %s keeps %d silent members", g.name, n)
		}
	}
	return ""
}
