package restore

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"galgo"
	"galgo/internal/backup/archive"
	"galgo/internal/metadata"
)

// errNotInBackup means that a backup lacks the stream or topic of a request.
var errNotInBackup = errors.New("has no")

// errOtherPlan means that the metadata has other objects of a restore than this node would have added.
var errOtherPlan = errors.New("the nodes derive different plans from the backup; let them all run the same release, and read the same store")

// plan is what a restore adds to the cluster. It depends only on the backups and on the record of the restore.
type plan struct {
	streams []metadata.RestoredStream
	topics  []plannedTopic
	users   []metadata.RestoredUser
	tokens  [][]metadata.RestoredToken // of each user
	groups  []metadata.RestoredGroup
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
	root   string // the name of this cluster's root user, who takes the place of the backup's
	// The backup from which the users come, and those of its streams and topics that are restored.
	accounts        *contents
	restoredStreams map[*metadata.Stream]bool
	restoredTopics  map[*metadata.Topic]bool
	usersByBirth    map[*contents]map[uint64]string
}

func newPlan(t timeline, source *metadata.RestoreSource, root string) (*plan, error) {
	p := &planner{
		timeline: t, source: source, root: root, accounts: cmp.Or(t.earlier, t.from),
		restoredStreams: make(map[*metadata.Stream]bool), restoredTopics: make(map[*metadata.Topic]bool), usersByBirth: make(map[*contents]map[uint64]string),
	}
	for _, s := range t.streams() {
		if source.Whole() || s.name == source.Stream && t.hasFinished(s) {
			p.addStream(s)
		}
	}
	switch {
	case source.Whole():
		p.addUsers()
	case len(p.plan.streams) == 0:
		return nil, fmt.Errorf("%w stream %q", errNotInBackup, source.Stream)
	case source.Topic != "" && len(p.plan.topics) == 0:
		return nil, fmt.Errorf("%w topic %q in stream %q", errNotInBackup, source.Topic, source.Stream)
	}
	return &p.plan, nil
}

func (p *planner) addStream(s versions[metadata.Stream]) {
	name := cmp.Or(p.source.AsStream, s.name)
	p.plan.streams = append(p.plan.streams, metadata.RestoredStream{ID: s.first().ID, Name: name})
	p.restoredStreams[s.first()] = true
	for _, t := range p.timeline.topics(s) {
		if p.source.Topic == "" || t.name == p.source.Topic {
			p.addTopic(name, t)
		}
	}
}

func (p *planner) addTopic(stream string, t versions[metadata.Topic]) {
	first := t.first()
	topic := plannedTopic{RestoredTopic: metadata.RestoredTopic{Stream: stream, Name: cmp.Or(p.source.AsTopic, t.name), ID: first.ID, Options: first.Options}}
	last := cmp.Or(t.from, t.earlier) // Both counters only grow.
	topic.OffsetEpoch, topic.NextConsumerGroup = last.OffsetEpoch, last.NextConsumerGroup
	for _, part := range p.partitions(t) {
		topic.Epochs = append(topic.Epochs, part.first().OffsetEpoch)
		topic.tasks = append(topic.tasks, Task{From: p.from.source(part.from), Earlier: p.earlier.source(part.earlier), Until: p.until})
	}
	p.plan.topics, p.restoredTopics[first] = append(p.plan.topics, topic), true
	for _, g := range p.consumerGroups(t) {
		p.addGroup(&topic, g)
	}
}

func (p *planner) addGroup(topic *plannedTopic, g versions[metadata.ConsumerGroup]) {
	backup, first := of(p.timeline, g)
	group := metadata.RestoredGroup{Stream: topic.Stream, Topic: topic.Name, Name: g.name, ID: first.ID}
	if first.KeepsOffsets() {
		group.Origin, group.Owner, group.Offsets = first.Subscription.Origin, p.userName(backup, first.Subscription.Owner.Born), p.commits(topic, g)
		if k, ok := backup.CoordinatedGroup(g.name); ok {
			creator, payer := k.Accountable()
			group.Creator, group.Payer = p.userName(backup, creator), p.userName(backup, payer)
		}
	}
	p.groups = append(p.groups, group)
}

// commits returns the offsets of a group that keeps them in the metadata. They lose their leader epochs, which a Kafka
// client would wait for the new partitions to reach.
func (p *planner) commits(topic *plannedTopic, g versions[metadata.ConsumerGroup]) (commits []metadata.CommittedOffset) {
	byPartition := make(map[uint32]metadata.CommittedOffset)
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
			o.Epoch = metadata.NoEpoch
			byPartition[o.Partition] = o
		}
	}
	for _, o := range byPartition { // order-free: it is sorted below
		commits = append(commits, o)
	}
	slices.SortFunc(commits, func(a, b metadata.CommittedOffset) int { return cmp.Compare(a.Partition, b.Partition) })
	return commits
}

// userName returns the name of the user whom an op of a backup has created, or "" if the backup has no such user.
func (p *planner) userName(backup *contents, born uint64) string {
	if p.usersByBirth[backup] == nil {
		names := make(map[uint64]string)
		for u := range backup.Users() {
			if names[u.Born] = u.Name; u.ID == metadata.RootUser {
				names[u.Born] = p.root
			}
		}
		p.usersByBirth[backup] = names
	}
	return p.usersByBirth[backup][born]
}

func (p *planner) addUsers() {
	users := slices.DeleteFunc(slices.Collect(p.accounts.Users()), func(u *metadata.User) bool {
		return u.ID == metadata.RootUser || p.earlier == nil && p.until > 0 && u.CreatedAt > p.until
	})
	for _, u := range users {
		p.users = append(p.users, metadata.RestoredUser{
			ID: u.ID, SpareID: users[len(users)-1].ID + 1, Name: u.Name, CreatedAt: u.CreatedAt,
			PasswordHash: u.PasswordHash, Active: u.Active, Permissions: p.permissions(u.Permissions),
		})
		var tokens []metadata.RestoredToken
		for t := range p.accounts.Tokens(u) {
			tokens = append(tokens, metadata.RestoredToken{User: u.Name, Name: t.Name, Hash: t.Hash, ExpiresAt: t.ExpiresAt})
		}
		p.tokens = append(p.tokens, tokens)
	}
}

// permissions leaves out those on streams and topics that are not restored. Others have their ids, or will get them.
func (p *planner) permissions(granted *galgo.Permissions) *galgo.Permissions {
	if granted == nil {
		return nil
	}
	kept := &galgo.Permissions{Global: granted.Global}
	for _, in := range granted.Streams {
		id := galgo.NumericID(in.StreamID)
		if s, ok := p.accounts.Stream(id); ok && !p.restoredStreams[s] {
			continue
		}
		in.Topics = slices.DeleteFunc(slices.Clone(in.Topics), func(on galgo.TopicPermissions) bool {
			t, err := p.accounts.Topic(id, galgo.NumericID(on.TopicID))
			return err == nil && !p.restoredTopics[t]
		})
		kept.Streams = append(kept.Streams, in)
	}
	return kept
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
				extents = append(extents, *e.Extent)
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
			task.Group = part.Group
			tasks = append(tasks, task)
		}
	}
	if left != 0 {
		return nil, errOtherPlan
	}
	return tasks, nil
}
