package restore

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/backup/archive"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
)

// errNotInBackup means that a backup lacks the stream or topic of a request.
var errNotInBackup = errors.New("has no")

// errOtherPlan means that the metadata has other objects of a restore than this node would have added.
var errOtherPlan = errors.New("the nodes derive different plans from the backup; let them all run the same release, and read the same store")

// plan is what a restore adds to the cluster. Apart from the owners of groups, it depends only on the backups and on the
// record of the restore.
type plan struct {
	streams    []metadata.RestoredStream
	topics     []plannedTopic
	users      []metadata.RestoredUser
	tokens     [][]metadata.RestoredToken // of each user
	principals []policy.PrincipalChange
	denials    []policy.PrincipalChange // of a stream or a topic
	groups     []metadata.RestoredGroup
	queues     []metadata.RestoredQueue
	configs    []metadata.ConfigSet
	schemas    schemaPlan
}

// plannedTopic is a topic with all its partitions. The tasks have no Group yet.
type plannedTopic struct {
	metadata.RestoredTopic
	tasks []Task
}

// planner derives a plan.
type planner struct {
	plan
	timeline
	source *metadata.RestoreSource
	target *metadata.View // the cluster that restores
	// The streams and topics of either backup that are restored.
	restoredStreams map[*metadata.Stream]bool
	restoredTopics  map[*metadata.Topic]bool
	fullNames       map[*metadata.Topic]string // that the restored topics get
	usersByBirth    map[uint64]string
}

func newPlan(t timeline, source *metadata.RestoreSource, target *metadata.View) (*plan, error) {
	if t.from.View.Level().Has(schema.ExplicitRules) && !target.Level().Has(schema.ExplicitRules) { // The previous release could not read what it brings.
		return nil, target.Level().Require(schema.ExplicitRules.For("the restore of a backup from an upgraded cluster"))
	}
	p := &planner{
		timeline: t, source: source, target: target,
		restoredStreams: make(map[*metadata.Stream]bool), restoredTopics: make(map[*metadata.Topic]bool), fullNames: make(map[*metadata.Topic]string),
	}
	streams := slices.DeleteFunc(t.streams(), func(s versions[metadata.Stream]) bool { return !source.Whole() && !t.hasFinished(s) })
	streams, err := selectByName(streams, "stream", source.Stream, source)
	for i := 0; err == nil && i < len(streams); i++ {
		err = p.addStream(streams[i])
	}
	if err == nil && len(p.queues) > 0 {
		p.markTargets()
	}
	switch {
	case err != nil:
		return nil, err
	case source.Whole():
		p.addUsers()
		p.addPrincipals()
		p.addConfigs()
	case len(p.plan.streams) == 0:
		return nil, fmt.Errorf("%w stream %q", errNotInBackup, source.Stream)
	case source.Topic != "" && len(p.plan.topics) == 0:
		return nil, fmt.Errorf("%w topic %q", errNotInBackup, topicname.Join(source.Stream, source.Topic))
	}
	p.addSchemas()
	return &p.plan, nil
}

// addConfigs adds the configs of groups, and the defaults. Those of single nodes throttle moves of the former cluster.
func (p *planner) addConfigs() {
	for c := range p.from.View.Configs().All() {
		if c.Scope != metadata.ConfigsOfNode || c.Name == "" {
			p.configs = append(p.configs, *c)
		}
	}
}

func (p *planner) addStream(s versions[metadata.Stream]) error {
	name := cmp.Or(p.source.AsStream, s.name)
	p.plan.streams = append(p.plan.streams, metadata.RestoredStream{ID: s.first().ID, Name: name})
	p.restoredStreams[s.earlier], p.restoredStreams[s.from] = true, true
	topics, err := selectByName(p.timeline.topics(s), "topic", p.source.Topic, p.source)
	for _, t := range topics {
		p.addTopic(name, t)
		p.addDenials(s, t)
	}
	return err
}

func (p *planner) addTopic(stream string, t versions[metadata.Topic]) {
	first := t.first()
	topic := plannedTopic{RestoredTopic: metadata.RestoredTopic{Stream: stream, Name: cmp.Or(p.source.AsTopic, t.name), ID: first.ID, Options: first.Options}}
	topic.RulesInOptions = p.target.RestoresRulesOf(first)
	last := cmp.Or(t.from, t.earlier) // Both counters only grow.
	topic.OffsetEpoch, topic.NextConsumerGroup = last.OffsetEpoch, last.NextConsumerGroup
	for _, part := range p.partitions(t) {
		topic.Epochs = append(topic.Epochs, part.first().OffsetEpoch)
		task := Task{From: p.from.source(part.from), Earlier: p.earlier.source(part.earlier), Until: p.until}
		if e := task.Earlier; e != nil && task.From != nil && e.Partition.Partial && len(e.Partition.Segments) == 0 {
			task.Earlier = nil // It has nothing that the later backup could continue.
		}
		topic.tasks = append(topic.tasks, task)
	}
	p.plan.topics = append(p.plan.topics, topic)
	p.restoredTopics[t.earlier], p.restoredTopics[t.from] = true, true
	name := topicname.Join(stream, topic.Name)
	p.fullNames[t.earlier], p.fullNames[t.from] = name, name
	isQueue := p.addQueues(&topic, t)
	for _, g := range p.consumerGroups(t) {
		if !isQueue[g.name] { // The name has changed hands between the two backups.
			p.addGroup(&topic, g)
		}
	}
}

func (p *planner) addGroup(topic *plannedTopic, g versions[metadata.ConsumerGroup]) {
	backup, first := of(p.timeline, g)
	group := metadata.RestoredGroup{Stream: topic.Stream, Topic: topic.Name, Name: g.name, ID: first.ID, Unused: p.isRenamed() || backup.IsUnusedCopy(first)}
	if first.KeepsOffsets() {
		group.Origin, group.Owner, group.Offsets = first.Subscription.Origin, p.userName(first.Subscription.Owner.Born), p.commits(topic, g)
		if k, ok := backup.CoordinatedGroup(g.name); ok {
			creator, payer := k.Accountable()
			group.Creator, group.Payer = p.userName(creator), p.userName(payer)
		}
		if backup.View.HasLostName(first.Subscription.Owner, policy.ACLRead.On(policy.ACLOnGroup, g.name)) {
			group.Owner, group.Creator = "", "" // A user that exists already does not get its tombstones.
		}
	}
	if first.Creator.Born != 0 {
		group.Owner = p.userName(first.Creator.Born)
	}
	p.groups = append(p.groups, group)
}

// commits returns the offsets of a group that keeps them in the metadata. They lose their leader epochs, which a Kafka
// client would wait for the new partitions to reach.
func (p *planner) commits(topic *plannedTopic, g versions[metadata.ConsumerGroup]) (commits []schema.CommittedOffset) {
	byPartition := make(map[uint32]schema.CommittedOffset)
	for _, version := range [...]*metadata.ConsumerGroup{g.from, g.earlier} {
		if version == nil || !version.KeepsOffsets() {
			continue
		}
		for _, o := range version.Subscription.Offsets {
			if int(o.Partition) >= len(topic.tasks) {
				continue
			}
			// A commit that may be later than the point in time goes back to the start. Without any, a Kafka client would
			// begin at the end, and skip messages.
			if task := &topic.tasks[o.Partition]; p.until > 0 && (version != g.earlier || task.Earlier == nil) {
				o.Next, o.Text = int64(task.start().Partition.First), ""
			}
			if start := topic.tasks[o.Partition].start().Partition; start.Partial {
				o.Next = min(o.Next, int64(start.Next))
			}
			o.Epoch = metadata.NoEpoch
			byPartition[o.Partition] = o
		}
	}
	for _, o := range byPartition { // order-free: it is sorted below
		commits = append(commits, o)
	}
	slices.SortFunc(commits, func(a, b schema.CommittedOffset) int { return cmp.Compare(a.Partition, b.Partition) })
	return commits
}

// measure sets the size of the selection.
func (p *plan) measure(s *metadata.RestoreSource) {
	s.Topics = uint64(len(p.topics))
	for _, t := range p.topics {
		s.Partitions += uint64(len(t.tasks))
		for i := range t.tasks {
			s.Bytes += t.tasks[i].bytes()
		}
	}
}

// needed returns an index of just the extents that the plan reads, so that a lost pack stops no restore of other topics.
func (p *plan) needed() *archive.Index {
	var extents []archive.Extent
	for _, t := range p.topics {
		for i := range t.tasks {
			for e := range t.tasks[i].extents(0) {
				if !e.isUpload() && !e.isGap() {
					extents = append(extents, *e.Extent)
				}
			}
		}
	}
	return &archive.Index{Partitions: []archive.Partition{{Segments: []archive.Segment{{Extents: extents}}}}}
}

// tasks returns the imports of the topics that are being restored. The operator may have deleted some. It returns an
// error unless the plan has all of them, because a topic must not open without its messages.
func (p *plan) tasks(view *metadata.View) (tasks []Task, _ error) {
	left, _ := view.CountRestored()
	for _, planned := range p.topics {
		t, err := view.Topic(galgo.NamedID(planned.Stream), galgo.NamedID(planned.Name))
		if err != nil || !view.IsRestoring(t) || int(t.Partitions) != len(planned.tasks) {
			continue
		}
		left--
		for part := range view.Partitions(t) {
			task := planned.tasks[part.ID]
			task.Group, task.Name = part.Group, planned.describePartition(part.ID)
			tasks = append(tasks, task)
		}
	}
	if left != 0 {
		return nil, errOtherPlan
	}
	return tasks, nil
}
