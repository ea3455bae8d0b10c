package metadata

import (
	"cmp"
	"slices"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
)

// The codes with which a whole GroupWrite is rejected.
const (
	// GroupOutdated: the group has changed since the coordinator read it.
	GroupOutdated = galgo.CodeStaleClient
	// GroupStateFull: the state or the user's quota is full.
	GroupStateFull = galgo.CodeTooManyConsumerOffsets
	// GroupInUse: the group has members, so it cannot be deleted, and clients of another protocol
	// cannot join its consumer groups.
	GroupInUse = galgo.CodeConsumerGroupPartitionNotOwned
)

// onGroupWrite and onMemberCommit check no permissions. The broker has checked them, as it does for
// all offset commits.
func (m *Machine) onGroupWrite(in *Input) Output {
	w := UserWrite{in.User, decoded(in, DecodeGroupWrite)}
	res := newGroupWriter(&m.s).run(&w)
	return Output{Body: res.body(), Changes: res.changes}
}

// groupWriter runs writes of coordinated groups one after the other. Nothing else may change the state meanwhile.
type groupWriter struct {
	s       *state
	size    int // of the state
	edit    subscriptionEdit
	results []byte // of the commits of the last write
}

func newGroupWriter(s *state) *groupWriter { return &groupWriter{s: s, size: s.size()} }

// try runs a write, and then evictUntilFits. The next one overwrites the payload of the result.
func (gw *groupWriter) try(w *UserWrite) (res result, fits bool) {
	s, bound := gw.s, coordinatedStateMax
	if w.After > 0 && !slices.ContainsFunc(w.Commits, func(c Commit) bool { return c.Text != "" }) {
		bound += coordinatedReserve
	}
	by := s.users.actorOf(w.User)
	before, _ := cow.Find(&s.coordinated.records, w.Name)
	res, after := gw.write(&w.GroupWrite, before, by)
	return res, gw.evictUntilFits(bound, func() bool { return s.coordinated.quota.admits(before, after, w.writer(by).Born) })
}

func (m *Machine) onMemberCommit(in *Input) Output {
	c := decoded(in, DecodeMemberCommit)
	gw := newGroupWriter(&m.s)
	res := gw.undoUnlessFits(func() (result, bool) {
		res := result{code: m.s.commitAsMember(&c)}
		withinQuota := func() bool { return true } // it adds at most one offset, without a metadata string
		return res, gw.evictUntilFits(coordinatedStateMax+coordinatedReserve, withinQuota)
	})
	return Output{Body: res.body()}
}

// evictUntilFits follows a change, and evicts expired groups until the state fits the limits. If
// that is impossible, the caller must roll the state back.
func (gw *groupWriter) evictUntilFits(bound int, withinQuota func() bool) (fits bool) {
	s, bound := gw.s, max(bound, gw.size)
	for {
		gw.size = s.size()
		if cow.Count(&s.coordinated.records) <= s.limits().coordinatedGroups && gw.size <= bound && withinQuota() {
			return true
		}
		if !s.evictCoordinated() {
			return false
		}
	}
}

func (gw *groupWriter) undoUnlessFits(try func() (result, bool)) result {
	before, size := gw.s.copied(), gw.size
	res, fits := try()
	if !fits {
		*gw.s, gw.size = before, size
		return rejected(GroupStateFull)
	}
	return res
}

func (gw *groupWriter) run(w *UserWrite) result {
	return gw.undoUnlessFits(func() (result, bool) { return gw.try(w) })
}

// writer returns the user for whom the coordinator writes.
func (w *GroupWrite) writer(by schema.Actor) schema.Actor {
	if w.Rebalance != nil && w.Rebalance.Members > 0 && len(w.Commits) == 0 {
		return w.Rebalance.By
	}
	return by
}

// write runs a write on a group, which is nil if it does not exist. It returns the group as it is afterwards.
func (gw *groupWriter) write(w *GroupWrite, old *CoordinatedGroup, by schema.Actor) (result, *CoordinatedGroup) {
	s, e := gw.s, &gw.edit
	k, exists := CoordinatedGroup{Name: w.Name}, old != nil
	if exists {
		k = *old
	}
	switch {
	case w.After != k.Version:
		return rejected(GroupOutdated), old
	case w.Delete && s.groups.hasMembers(&k):
		return rejected(GroupInUse), old
	case w.Delete && slices.ContainsFunc(s.groups.Subscriptions(k.Name), s.restore.hasConsumerGroup):
		return rejected(CodeRestoring), old
	case w.Delete:
		s.removeCoordinated(k.Name)
		return result{}, nil
	case w.Rebalance != nil && w.Rebalance.Generation < k.Generation:
		return rejected(GroupOutdated), old
	case !exists && !s.level.Has(schema.GroupQuotas):
		s.sweepEmptyGroups()
	}
	writer := w.writer(by)
	byOperator := func() bool {
		return w.Rebalance == nil && len(w.Commits) > 0 && !slices.ContainsFunc(w.Commits, func(c Commit) bool { return !s.isByOperator(&c, by) })
	}
	if k.account.creator == 0 && (!exists && !byOperator() || s.isUseOfGroup(w, by)) {
		s.recordCreator(&k, writer)
	}
	*e = subscriptionEdit{s: s, name: w.Name, subscriptions: s.groups.appendSubscriptions(e.subscriptions[:0], &k), edited: e.edited[:0]}
	if w.Rebalance != nil {
		k.Rebalance = *w.Rebalance
		e.setSubscribers(w.Subscribers, w.Rebalance.By)
	}
	var res result
	for i := range w.Adoptions {
		res.changes = e.adopt(&w.Adoptions[i], res.changes)
	}
	gw.results = slices.Grow(gw.results[:0], len(w.Commits))[:len(w.Commits)]
	res.payload = gw.results
	for i := range w.Commits {
		res.payload[i] = uint8(e.commit(w.Commits[i], by))
	}
	if !e.finish() {
		e.subscriptions = s.groups.Subscriptions(w.Name)
	}
	k.Version, k.Used = s.applied, s.timestamp
	if exists && w.Rebalance != nil && old.Members > 0 {
		if charge, _ := k.chargeAndExpiry(e.subscriptions); charge < k.account.charge {
			writer = old.By // That user was charged for the members who have left.
		}
	}
	s.putCoordinatedWith(&k, writer.Born, e.subscriptions)
	s.sweepExpired()
	return res, &k
}

// subscriptionEdit batches the changes to the subscriptions of a coordinated group, so that each is
// copied only once, however many offsets are committed.
type subscriptionEdit struct {
	s      *state
	name   string
	edited []editedGroup // ascending by topic
	// subscriptions has those of the group before the edit, or none. It spares lookups by name.
	subscriptions []*ConsumerGroup
}

// find returns the index of a topic in subscriptions.
func (e *subscriptionEdit) find(topic topicKey) (int, bool) {
	if len(e.subscriptions) > 0 && e.subscriptions[0].topicKey() == topic { // Most groups read one topic.
		return 0, true
	}
	return slices.BinarySearchFunc(e.subscriptions, topic, func(g *ConsumerGroup, t topicKey) int { return cmp.Compare(g.topicKey(), t) })
}

type editedGroup struct {
	group *ConsumerGroup
	next  *subscribedGroup
}

// subscribedGroup is the memory for a consumer group after a commit. In one piece, it costs one allocation, and fewer misses
// of the CPU cache when the next commit reads it.
type subscribedGroup struct {
	group        ConsumerGroup
	subscription Subscription
	onlyOffset   [1]schema.CommittedOffset
}

var noSubscription Subscription

func (e *subscriptionEdit) of(g *ConsumerGroup) *Subscription {
	i, found := slices.BinarySearchFunc(e.edited, g.topicKey(), func(x editedGroup, t topicKey) int { return cmp.Compare(x.group.topicKey(), t) })
	if !found {
		next := &subscribedGroup{subscription: *cmp.Or(g.Subscription, &noSubscription)}
		k := &next.subscription
		if len(k.Offsets) == 1 {
			k.Offsets = append(next.onlyOffset[:0], k.Offsets[0])
		} else {
			k.Offsets = slices.Clone(k.Offsets)
		}
		e.edited, k.Used = slices.Insert(e.edited, i, editedGroup{g, next}), e.s.timestamp
	}
	return &e.edited[i].next.subscription
}

// groupIn finds or creates the consumer group in a partition's topic. It returns nil if the topic
// has too many groups, or a queue of that name.
func (e *subscriptionEdit) groupIn(p *Partition) *ConsumerGroup {
	if e.s.queues.Has(p.Stream, p.Topic, e.name) {
		return nil
	}
	i, known := e.find(keyOfTopic(p.Stream, p.Topic))
	if known {
		return e.subscriptions[i]
	}
	t, _ := cow.Get(e.s.catalog.topics, keyOfTopic(p.Stream, p.Topic))
	g, ok := e.s.groups.ConsumerGroup(t, galgo.NamedID(e.name))
	if !ok && (e.s.level.Has(schema.GroupQuotas) || t.ConsumerGroups < ConsumerGroupsAtOnceMax) && t.NextConsumerGroup < ConsumerGroupsMax {
		g = e.s.addConsumerGroup(t, &ConsumerGroup{Name: e.name})
		e.of(g).Origin = OriginCoordinator
	}
	return g
}

func (e *subscriptionEdit) setSubscribers(readers []TopicSubscribers, oldest schema.Actor) {
	for _, g := range e.s.groups.Subscriptions(e.name) {
		if len(g.Subscription.Members) > 0 {
			e.of(g).Members = nil
		}
	}
	for _, r := range readers {
		// A consumer group that the coordinator created now would take the name of one in a later batch of the restore.
		early := e.s.restore.last.Phase == RestoreCreating && e.s.restore.hasPartition(&e.s.catalog, r.Topic)
		if p, ok := e.s.catalog.PartitionOf(r.Topic); ok && !early {
			if g := e.groupIn(p); g != nil {
				e.of(g).Members = r.Members
				e.takeOwnership(g, oldest)
			}
		}
	}
}

func (e *subscriptionEdit) adopt(a *Adoption, changes []Change) []Change {
	p, ok := e.s.catalog.PartitionOf(a.Topic)
	if !ok || p.PurgeGeneration != a.Purges || e.s.restore.hasPartition(&e.s.catalog, a.Topic) {
		return changes
	}
	g, ok := cow.Get(e.s.groups.records, keyOfTopic(p.Stream, p.Topic).group(a.Group))
	if !ok || g.Name != e.name || g.Generation != a.Generation || len(g.Members) > 0 || e.of(g).Origin != OriginExisting {
		return changes
	}
	k := e.of(g)
	k.Origin, k.Offsets = OriginAdopted, a.Offsets
	*k = *k.within(e.s.catalog.TopicOfGroup(g).Partitions)
	// The offsets left in the partitions must be dropped, or they would block retention for ever.
	return append(changes, Change{Kind: ConsumerGroupRemoved, Stream: g.Stream, Topic: g.Topic, ConsumerGroup: g.ID})
}

func (e *subscriptionEdit) commit(c Commit, by schema.Actor) CommitResult {
	p, ok := e.s.catalog.PartitionOf(c.Group)
	if !ok || p.ID != c.Partition || p.PurgeGeneration != c.Purges {
		return CommitPartitionGone
	}
	if e.s.restore.hasPartition(&e.s.catalog, c.Group) {
		return CommitRestoring
	}
	if refusal := e.s.checkPending(&c, e.name); refusal != CommitDone {
		return refusal
	}
	g := e.groupIn(p)
	switch {
	case g == nil && e.s.queues.Has(p.Stream, p.Topic, e.name):
		return CommitIsQueue
	case g == nil:
		return CommitTooManyGroups
	case len(g.Members) > 0:
		return CommitGroupOccupied
	}
	e.s.leavePurged(g, p)
	switch k := e.of(g); {
	case k.Origin == OriginExisting:
		return CommitNotAdopted
	case c.Transaction > 0:
		e.s.storePending(k, &c, e.name)
		e.takeOwnershipByCommit(g, &c, by)
		return CommitDone
	case c.Forget:
		k.forget(p.ID)
	default:
		k.store(c.CommittedOffset)
		e.takeOwnershipByCommit(g, &c, by)
	}
	e.s.transactions.Supersede(p.Group, e.name, e.s.applied)
	return CommitDone
}

// finish stores the changes. It reports whether it has kept e.subscriptions up to date, which it does unless the group has gained
// or lost a topic.
func (e *subscriptionEdit) finish() (sameTopics bool) {
	sameTopics = true
	for _, x := range e.edited {
		g, k := x.group, &x.next.subscription
		if cow.Len(e.s.groups.unused) > 0 {
			cow.Delete(&e.s.groups.unused, g.key())
		}
		var now *ConsumerGroup
		switch empty := len(k.Members)+len(k.Offsets) == 0; {
		case empty && k.Origin == OriginExisting:
			e.s.groups.setSubscription(g, nil)
		case empty && k.Origin == OriginCoordinator && len(g.Members) == 0:
			e.s.dropConsumerGroup(g)
		default:
			now = &x.next.group
			e.s.groups.setSubscriptionIn(now, g, k)
		}
		i, known := e.find(g.topicKey())
		if known && now != nil {
			e.subscriptions[i] = now
		} else {
			sameTopics = false
		}
	}
	return sameTopics
}

// removeSubscribers removes all members of a group and fences its coordinator. The members then
// rejoin and fetch their offsets again.
func (s *state) removeSubscribers(name string) {
	k, _ := cow.Find(&s.coordinated.records, name)
	e := subscriptionEdit{s: s, name: name}
	e.setSubscribers(nil, schema.Actor{})
	e.finish()
	payer := k.account.payer
	if s.level.Has(schema.SharedCharges) {
		payer = k.By.Born
	}
	s.putCoordinatedAs(&CoordinatedGroup{Name: name, Version: s.applied, Used: s.timestamp, Rebalance: Rebalance{Generation: k.Generation}, account: k.account}, payer)
}

// removeSubscribersWithoutTopic removes the members of a group whose only topic was deleted.
// Otherwise they would keep their positions, and skip that many messages in the next topic with the
// same name. Members that also read other topics are kept.
func (s *state) removeSubscribersWithoutTopic(deleted *ConsumerGroup) {
	if s.level < schema.Level3 || len(deleted.Subscribers()) == 0 {
		return
	}
	reads := false
	s.groups.eachSubscription(deleted.Name, func(g *ConsumerGroup) bool { reads = len(g.Subscription.Members) > 0; return !reads })
	if !reads {
		s.removeSubscribers(deleted.Name)
	}
}

// commitAsMember stores the offset of a MemberCommit. It does not change the coordinated group's
// Version, which would fence a coordinator that is active in other topics.
func (s *state) commitAsMember(c *MemberCommit) galgo.Code {
	p, ok := s.catalog.PartitionOf(c.Partition)
	if !ok || p.PurgeGeneration != c.Purges {
		return galgo.CodeInvalidOffset
	}
	g, ok := cow.Get(s.groups.records, keyOfTopic(p.Stream, p.Topic).group(c.Group))
	switch {
	case !ok, !g.KeepsOffsets(), !g.Owns(c.Member, p.ID), len(g.Subscription.Members) > 0:
		return galgo.CodeResourceNotFound
	case g.Generation != c.Generation: // another member may have had the partition meanwhile
		return GroupOutdated
	}
	s.leavePurged(g, p)
	if o, ok := g.Subscription.Offset(p.ID); ok && c.Monotone && o.Next >= c.Next {
		return galgo.CodeOK
	}
	sub := g.Subscription.copied()
	sub.store(schema.CommittedOffset{Partition: p.ID, Next: c.Next, Epoch: NoEpoch})
	sub.Used = s.timestamp
	s.groups.setSubscription(g, sub)
	s.transactions.Supersede(p.Group, g.Name, s.applied)
	return galgo.CodeOK
}

// removeCoordinated removes a group without members, and its consumer groups. None of them has
// OriginExisting, because such a subscription exists only while it has members.
func (s *state) removeCoordinated(name string) {
	for _, g := range s.groups.Subscriptions(name) {
		s.dropConsumerGroup(g)
	}
	s.coordinated.remove(name)
}

// removeIfEmpty removes a coordinated group that has neither members nor subscriptions.
func (s *state) removeIfEmpty(name string) {
	if k, ok := cow.Find(&s.coordinated.records, name); ok && s.groups.isEmpty(k) {
		s.coordinated.remove(name)
	}
}

func (s *state) sweepEmptyGroups() {
	var old []string
	cow.ByName(&s.coordinated.records, func(k *CoordinatedGroup) bool {
		if k.Used+emptyGroupRetention <= s.timestamp {
			old = append(old, k.Name)
		}
		return true
	})
	for _, name := range old {
		s.removeIfEmpty(name)
	}
}

// evictCoordinated removes the least recently used group that may be evicted. It returns false if
// there was nothing left to try.
func (s *state) evictCoordinated() bool {
	if s.level.Has(schema.GroupQuotas) {
		return s.expire(expiresEmpty) || s.expire(expiresWithOffsets)
	}
	var oldest *CoordinatedGroup
	cow.ByName(&s.coordinated.records, func(k *CoordinatedGroup) bool {
		if (oldest == nil || k.Used < oldest.Used) && s.mayEvict(k) {
			oldest = k
		}
		return true
	})
	if oldest != nil {
		s.removeCoordinated(oldest.Name)
	}
	return oldest != nil
}

func (s *state) mayEvict(k *CoordinatedGroup) bool {
	return k.Version != s.applied && k.Members == 0 &&
		!slices.ContainsFunc(s.groups.Subscriptions(k.Name), func(g *ConsumerGroup) bool { return !g.isAbandoned(s.timestamp) })
}
