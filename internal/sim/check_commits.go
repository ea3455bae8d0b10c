package sim

import (
	"maps"

	"galgo"
	"galgo/internal/broker/groups"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/vsr"
)

type commitKey struct {
	name                     string
	stream, topic, partition uint32
}

func commitKeyIn(name string, p *metadata.Partition) commitKey {
	return commitKey{name, p.Stream, p.Topic, p.ID}
}

type commits map[commitKey]schema.CommittedOffset

// kafkaLedger is an independent model of the committed offsets of coordinated groups. It derives
// them from the metadata operations and their results.
type kafkaLedger struct {
	now    commits
	at     []commits         // by op
	bodies map[uint64][]byte // by op
	logged map[loggedCommit]bool
	// duringRestore has the commits whose offsets were chosen before the restored ones were known. Kafka's protocol refuses those, but
	// here they test the refusal of the state machine. One that arrives after the restore may be below the restored offset.
	duringRestore map[loggedCommit]bool
}

func newKafkaLedger() kafkaLedger {
	return kafkaLedger{at: []commits{nil}, bodies: map[uint64][]byte{}, logged: map[loggedCommit]bool{}, duringRestore: map[loggedCommit]bool{}}
}

func commitsIn(v *metadata.View) commits {
	all := commits{}
	for k := range v.CoordinatedGroups() {
		for _, g := range v.Subscriptions(k.Name) {
			for _, o := range g.Subscription.Offsets {
				all[commitKey{k.Name, g.Stream, g.Topic, o.Partition}] = o
			}
		}
	}
	return all
}

// read compares the offsets on a node, which may come from a snapshot, with the ledger.
func (l *kafkaLedger) read(w *world, n *node, v *metadata.View) {
	if has := commitsIn(v); !maps.Equal(has, l.at[v.Op()]) {
		w.fail("kafka groups", "%v has the commits %v at op %d, want %v", n, has, v.Op(), l.at[v.Op()])
	}
}

// learn updates the ledger with a metadata op that the model has just applied.
func (l *kafkaLedger) learn(m *model, p *vsr.Prepare, before *metadata.View, out *metadata.Output) {
	after := m.metadata.View()
	m.w.rebalances.learnTopics(after)
	l.now = l.now.surviving(before, after, schema.Operation(p.Operation) == schema.OperationDeleteConsumerGroup)
	code, outcomes, _ := schema.SplitResult(out.Body)
	switch schema.Operation(p.Operation) {
	case schema.OperationGroupWrite:
		l.bodies[uint64(p.Op)] = p.Body
		w, _ := metadata.DecodeGroupWrite(p.Body)
		l.learnWrite(m, &w, before, metadata.GroupResult{Code: code, Commits: outcomes})
	case schema.OperationGroupBatch:
		l.bodies[uint64(p.Op)] = p.Body
		batch, _ := metadata.DecodeGroupBatch(p.Body)
		results, err := batch.Results(outcomes)
		if err != nil {
			m.w.fail("kafka groups", "the results of the batch at op %d do not fit: %v", p.Op, err)
		}
		m.w.cover.GroupsBatched += len(batch) - 1
		for i := range batch {
			l.learnWrite(m, &batch[i].GroupWrite, before, results[i])
		}
	case schema.OperationTransaction:
		m.transactions.learn(m, p, before, l.now)
	case schema.OperationRestore: // restoreCheck compares them with the backup.
		for key, o := range commitsIn(after) { // order-free: the entries are independent.
			if t, _ := after.Topic(galgo.NumericID(key.stream), galgo.NumericID(key.topic)); after.IsRestoring(t) {
				l.now[key] = o
			}
		}
	case schema.OperationMirror: // mirrorCheck compares them with the source.
		l.now = commitsIn(after)
	case schema.OperationMemberCommit:
		l.bodies[uint64(p.Op)] = p.Body
		if c, _ := metadata.DecodeMemberCommit(p.Body); code == galgo.CodeOK {
			l.committed(m, &c, before)
		}
	}
	l.at = append(l.at, l.now)
	if has := commitsIn(after); !maps.Equal(has, l.now) {
		m.w.fail("kafka groups", "after op %d the commits are %v, want %v", p.Op, has, l.now)
	}
}

func (l *kafkaLedger) learnWrite(m *model, w *metadata.GroupWrite, before *metadata.View, r metadata.GroupResult) {
	switch r.Code {
	case galgo.CodeOK:
		l.written(m, w, before, m.transactions.takePending(w, r.Commits, before, l.now))
		m.w.history.noteImplicitGroups(w.Name, before, m.metadata.View(), m.w.now)
	case metadata.GroupOutdated:
		m.w.cover.CoordinatorsFenced++
	}
}

// surviving returns the offset commits that remain after an op. It drops those of deleted topics
// and groups, and resets those of purged partitions to 0. Commits of a removed partition are
// reset to 0.
func (c commits) surviving(before, after *metadata.View, deletesGroup bool) commits {
	left := commits{}
	for key, o := range c { // order-free: the entries are independent.
		stream, topic := galgo.NumericID(key.stream), galgo.NumericID(key.topic)
		t, err := after.Topic(stream, topic)
		if was, _ := before.Topic(stream, topic); err != nil || t.CreatedAt != was.CreatedAt {
			continue
		}
		was, existed := before.PartitionAt(key.stream, key.topic, key.partition)
		p, exists := after.Partition(t, key.partition)
		if !exists || existed && was.PurgeGeneration != p.PurgeGeneration {
			o = schema.CommittedOffset{Partition: key.partition, Epoch: metadata.NoEpoch}
		}
		if _, ok := after.ConsumerGroup(t, galgo.NamedID(key.name)); ok || !deletesGroup {
			left[key] = o
		}
	}
	return left
}

func (l *kafkaLedger) written(m *model, w *metadata.GroupWrite, before *metadata.View, outcomes []byte) {
	switch was := groups.Stored(before, w.Name); {
	case w.Delete:
		maps.DeleteFunc(l.now, func(k commitKey, _ schema.CommittedOffset) bool { return k.name == w.Name })
		return
	case w.Rebalance != nil && isKafkaGroup(w.Name):
		m.w.rebalances.checkState(w.Name, was, w.Rebalance)
	case w.Rebalance != nil && w.Rebalance.Generation <= was.Generation:
		m.w.fail("kafka groups", "group %s begins generation %d after %d", w.Name, w.Rebalance.Generation, was.Generation)
	}
	for i := range w.Adoptions {
		if a := &w.Adoptions[i]; keepsOffsets(m.metadata.View(), a) && !keepsOffsets(before, a) {
			l.adopted(m, w.Name, a, before)
		}
	}
	for i, c := range w.Commits {
		var key commitKey
		p, ok := before.PartitionOf(c.Group)
		if ok {
			key = commitKeyIn(w.Name, p)
		}
		result := metadata.CommitResult(outcomes[i])
		if result == metadata.CommitDone {
			l.logged[loggedCommit{w.Name, c}] = true
		}
		switch there := ok && p.PurgeGeneration == c.Purges && !before.IsRestoringGroup(c.Group); {
		case there && isNative(w.Name) && (result == metadata.CommitGroupOccupied || result == metadata.CommitNotAdopted):
		case there != (result == metadata.CommitDone):
			m.w.fail("kafka groups", "commit %+v has outcome %d, which does not fit its partition %+v", c, outcomes[i], p)
		case !there:
		case c.Forget:
			delete(l.now, key)
		case isKafkaGroup(w.Name):
			m.w.rebalances.checkStored(l.now[key], c.CommittedOffset)
			l.now[key] = c.CommittedOffset
		case c.Next < l.now[key].Next && !isNative(w.Name) && !l.duringRestore[loggedCommit{w.Name, c}]:
			m.w.fail("kafka groups", "the offset of %v goes back from %d to %d", key, l.now[key].Next, c.Next)
		default:
			m.w.cover.KafkaCommits++
			l.now[key] = c.CommittedOffset
		}
	}
}

// loggedCommit is an offset commit that the metadata log has accepted.
type loggedCommit struct {
	name   string
	commit metadata.Commit
}

// sentCommits tracks the offset commits of one request to a coordinator.
type sentCommits struct {
	pending int               // accepted, and without an outcome yet
	done    []metadata.Commit // reported as stored
}

// acknowledged checks the response to a request: each of its offset commits has an outcome by now, and those that
// succeeded are in the metadata log.
func (l *kafkaLedger) acknowledged(w *world, name string, sent sentCommits) {
	if sent.pending > 0 {
		w.fail("kafka groups", "group %s responds while %d commits of the request are not written yet", name, sent.pending)
	}
	for _, c := range sent.done {
		if !l.logged[loggedCommit{name, c}] {
			w.fail("kafka groups", "group %s acknowledges the commit %+v, which is not in the metadata log", name, c)
		}
	}
}

// isNative reports whether clients create groups of this name and join them through the metadata.
// Their members commit too, so a coordinator may not know the highest offset.
func isNative(name string) bool { return name[0] == 'g' }

// keepsOffsets reports whether the metadata holds the offsets of the consumer group in a. An
// adoption moves a group's offsets from its partitions to the metadata.
func keepsOffsets(v *metadata.View, a *metadata.Adoption) bool {
	p, ok := v.PartitionOf(a.Topic)
	if !ok {
		return false
	}
	g, ok := v.ConsumerGroupAt(p.Stream, p.Topic, a.Group)
	return ok && g.KeepsOffsets()
}

// adopted checks that the offsets which have moved to the metadata are the last ones that the
// partitions had stored.
func (l *kafkaLedger) adopted(m *model, name string, a *metadata.Adoption, v *metadata.View) {
	m.w.cover.Adoptions++
	first, _ := v.PartitionOf(a.Topic)
	t, _ := v.TopicOf(first)
	for p := range v.Partitions(t) {
		moved, found := (&metadata.Subscription{Offsets: a.Offsets}).Offset(p.ID)
		if found {
			l.now[commitKeyIn(name, p)] = moved
		}
		g := m.group(vsr.GroupID(p.Group))
		if o := g.offsetAt(consumerKey{galgo.ConsumerGroup, a.Group}, g.head()); !g.forgot && (o.set != found || found && int64(o.value)+1 != moved.Next) {
			m.w.fail("kafka groups", "consumer group %s moves to the metadata with offset %+v, but consensus group %d has stored %+v", name, moved, p.Group, o)
		}
	}
}

func (l *kafkaLedger) committed(m *model, c *metadata.MemberCommit, v *metadata.View) {
	p, _ := v.PartitionOf(c.Partition)
	g, _ := v.ConsumerGroupAt(p.Stream, p.Topic, c.Group)
	if !g.Owns(c.Member, p.ID) {
		m.w.fail("kafka groups", "%v commits in partition %d of group %s, but another member owns that partition", c.Member, p.ID, g.Name)
	}
	key := commitKeyIn(g.Name, p)
	if o, ok := l.now[key]; !ok || !c.Monotone || c.Next > o.Next {
		l.now[key] = schema.CommittedOffset{Partition: p.ID, Next: c.Next, Epoch: metadata.NoEpoch}
	}
}
