package metadata

import (
	"errors"
	"slices"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

// Mirrors returns the table of mirrors.
func (v *View) Mirrors() *mirrors.View { return &v.s.mirrors.View }

// MirrorOf returns the mirror of a topic that is not open yet.
func (v *View) MirrorOf(t *Topic) (*mirrors.Mirror, bool) {
	if e, ok := v.s.mirrors.ReadOnlyAt(t.Stream, t.ID); ok {
		return v.s.mirrors.Get(e.Mirror)
	}
	return nil, false
}

// IsMirroredGroup reports whether the topic of a partition's consensus group has a MirrorOf.
func (v *View) IsMirroredGroup(group uint64) bool {
	_, e := v.s.mirroredPartition(group)
	return e != nil
}

// TopicOfMirror returns false if the topic has been deleted.
func (v *View) TopicOfMirror(e *mirrors.Topic) (*Topic, bool) { return v.s.topicOfMirror(e) }

func (s *state) topicOfMirror(e *mirrors.Topic) (*Topic, bool) {
	if t, ok := s.catalog.topicIn(e.Stream, galgo.NumericID(e.Topic)); ok && t.CreatedOp == e.Added {
		return t, true
	}
	return nil, false
}

// mirroredPartition returns no topic unless the partition is read-only.
func (s *state) mirroredPartition(group uint64) (p *Partition, e *mirrors.Topic) {
	if !s.mirrors.HasReadOnly() {
		return nil, nil
	}
	if p, _ = s.catalog.PartitionOf(group); p != nil {
		e, _ = s.mirrors.ReadOnlyAt(p.Stream, p.Topic)
	}
	return p, e
}

func (s *state) followingPartition(mirror, group uint64) (*Partition, bool) {
	p, e := s.mirroredPartition(group)
	return p, isFollowing(e) && e.Mirror == mirror
}

func isFollowing(e *mirrors.Topic) bool { return e != nil && e.Phase == mirrors.Following }

// MirrorRefusal returns the *galgo.Error for what a mirrored topic does not allow (M6), and nil for other topics.
func (v *View) MirrorRefusal(t *Topic) error { return v.s.mirrorRefusal(t) }

func (s *state) mirrorRefusal(t *Topic) error {
	e, ok := s.mirrors.ReadOnlyAt(t.Stream, t.ID)
	if !ok {
		return nil
	}
	m, _ := s.mirrors.Get(e.Mirror)
	return galgo.Errorf(galgo.CodeTopicMirrored, "topic %q is read-only while mirror %q copies it; use its source, or run galgo mirror promote %[2]s", e.Name, m.Name)
}

func (s *state) isMirrored(t *Topic) bool {
	_, ok := s.mirrors.ReadOnlyAt(t.Stream, t.ID)
	return ok
}

var (
	errMirrorOutdated = galgo.Errorf(mirrors.CodeOutdated, "the mirror has changed meanwhile; see galgo mirror status, and try again")
	errMirrorFull     = mirrorExceeds(galgo.CodeInvalidOptionValue, LimitStateBytes, StateMax)
)

func mirrorExceeds(code galgo.Code, limit string, most int) error {
	return galgo.Errorf(code, "the mirror would exceed the limit %s, which is %d; delete what is not needed, or mirror less", limit, most)
}

// CheckMirror returns the *galgo.Error with which an op would be refused now, except for a lack of space or of nodes.
func (v *View) CheckMirror(o mirrors.Op) error { return v.s.checkMirror(o) }

// ExplainMirror returns a *galgo.Error for the code with which an op was refused, and nil for galgo.CodeOK.
func (v *View) ExplainMirror(o mirrors.Op, code galgo.Code) error {
	for _, err := range []error{v.CheckMirror(o), errMirrorOutdated, errMirrorFull, errCopiedGroupsFull} {
		if err != nil && codeOf(err) == code {
			return err
		}
	}
	switch code {
	case galgo.CodeOK:
		return nil
	case galgo.CodeTooManyPartitions:
		return galgo.Errorf(code, "the cluster has reached the limit %s; delete topics, mirror fewer, or see metadata.partitions_max", LimitPartitions)
	}
	return galgo.Errorf(code, "cannot change the mirror: %s", code.Text())
}

func (s *state) checkMirror(o mirrors.Op) error {
	if err := s.level.Require(schema.Mirrors); err != nil {
		return err
	}
	if c, ok := o.Change.(mirrors.Create); ok {
		return s.checkNewMirror(c)
	}
	m, current := s.mirrors.Get(o.Mirror)
	if !current {
		return errMirrorOutdated
	}
	switch c := o.Change.(type) {
	case mirrors.Update:
		if c.FromSettings == m.Settings && c.FromSealed == m.Sealed {
			return checkMirrorSettings(c.Settings, c.Sealed)
		}
		current = false
	case mirrors.Delete:
		return s.checkMirrorDeletion(m, c)
	case mirrors.PutTopic:
		return s.checkMirroredTopic(m, &c)
	case mirrors.SetGone:
		current = isFollowing(s.mirrors.Resolve(m.ID, c.Topic))
	case mirrors.Complete:
		current = c.Version == m.Version
	case mirrors.PutCommits:
		current = c.Version == m.Version
	case mirrors.PutQueues:
		if c.Version == m.Version {
			return s.level.Require(schema.CopiedQueues)
		}
		current = false
	case mirrors.Trim:
		current = c.Version == m.Version
	case mirrors.Close:
		current = (c.Lost && c.Version == 0 || c.Version == m.Version) && s.fitsClose(m, &c)
	case mirrors.PauseRetention:
		e := s.mirrors.Resolve(m.ID, c.Topic)
		current = e != nil && e.Phase != mirrors.Open
	case mirrors.OpenTopics:
		current = !slices.ContainsFunc(c.Topics, func(t mirrors.Closed) bool { return isFollowing(s.mirrors.Resolve(m.ID, t.Topic)) })
	}
	if !current {
		return errMirrorOutdated
	}
	return nil
}

func (s *state) checkNewMirror(c mirrors.Create) error {
	switch _, taken := s.mirrors.Named(c.Name); {
	case c.Name == "" || max(len(c.Name), len(c.ClusterID)) > NameMax:
		return galgo.Errorf(galgo.CodeInvalidCommand, "a mirror needs a name, and neither that nor the cluster id of its source may exceed %d bytes", NameMax)
	case taken:
		return galgo.Errorf(galgo.CodeTopicNameAlreadyExists, "mirror %q exists; choose another name, or run galgo mirror update %[1]s", c.Name)
	case s.mirrors.Len() >= mirrors.MirrorsMax:
		return mirrorExceeds(galgo.CodeInvalidOptionValue, mirrors.LimitMirrors, mirrors.MirrorsMax)
	}
	return checkMirrorSettings(c.Settings, c.Sealed)
}

func (s *state) checkMirrorDeletion(m *mirrors.Mirror, c mirrors.Delete) error {
	for e := range s.mirrors.Topics(m.ID) {
		switch {
		case e.Phase == mirrors.Closing:
			return galgo.Errorf(galgo.CodeLifecycleBusy, "topic %q is being promoted; try again when galgo mirror status %s shows it as promoted", e.Name, m.Name)
		case isFollowing(e) && s.hasStop(e, mirrors.Promoted):
			return galgo.Errorf(galgo.CodeLifecycleBusy, "topic %q had been promoted before a recovery, and may have records of its own; run galgo mirror promote %s --topics %[1]s --lost --partial-transactions first", e.Name, m.Name)
		case isFollowing(e) && !c.WithTopics:
			return galgo.Errorf(galgo.CodeLifecycleBusy, "mirror %q still copies topics, such as %q; run galgo mirror promote %[1]s to keep them, or galgo mirror delete %[1]s --with-topics", m.Name, e.Name)
		}
		t, exists := s.topicOfMirror(e)
		if exists && isFollowing(e) && s.isProtected(t) {
			return galgo.Errorf(galgo.CodeTopicProtected, "the copy of topic %q is protected; if its messages are meant to go, first run galgo topic update %[1]s --set protected=false", e.Name)
		}
	}
	return nil
}

func checkMirrorSettings(settings, sealed string) error {
	if len(settings) > mirrors.SettingsMax || len(sealed) > mirrors.SealedMax {
		return galgo.Errorf(galgo.CodeInvalidCommand, "the settings of a mirror may take %d bytes and its credentials %d; give fewer certificates or patterns", mirrors.SettingsMax, mirrors.SealedMax)
	}
	return nil
}

func (s *state) fitsClose(m *mirrors.Mirror, c *mirrors.Close) bool {
	named := map[string]bool{}
	for _, t := range c.Topics {
		if s.mirrors.Resolve(m.ID, t.Topic) == nil {
			return false
		}
		named[t.Topic.Name] = true
	}
	for e := range s.mirrors.Topics(m.ID) {
		if c.Whole && isFollowing(e) && !named[e.Name] {
			return false
		}
	}
	return true
}

// onMirror checks no permission, because no client can request the operation.
func (m *Machine) onMirror(in *Input) Output {
	o, before := decoded(in, mirrors.DecodeOp), m.s.copied()
	changes, err := m.s.applyMirror(o, in.placement.of(0))
	if err == nil && (m.s.size() > max(StateMax, before.size()) || m.s.ownsTooMuch(&before)) {
		err = errMirrorFull
	}
	if err != nil {
		m.s = before
		return Output{Body: schema.AppendResultError(nil, codeOf(err)), Unplaced: errors.Is(err, errUnplaced)}
	}
	return Output{Body: schema.AppendResultOK(nil), Changes: changes}
}

// applyMirror may have changed the state when it returns an error.
func (s *state) applyMirror(o mirrors.Op, placed topicPlacement) (changes []Change, err error) {
	if err := s.checkMirror(o); err != nil {
		return nil, err
	}
	var m mirrors.Mirror
	if old, ok := s.mirrors.Get(o.Mirror); ok {
		m = *old
	}
	switch c := o.Change.(type) {
	case mirrors.Create:
		m = mirrors.Mirror{ID: s.applied, CreatedAt: s.timestamp}
		c.Fill(&m)
	case mirrors.Update:
		m.Settings, m.Sealed = c.Settings, c.Sealed
	case mirrors.Delete:
		return s.removeMirror(m.ID), nil
	case mirrors.PutTopic:
		changes, err = s.putMirroredTopic(m.ID, &c, placed)
	case mirrors.SetGone:
		s.setGone(*s.mirrors.Resolve(m.ID, c.Topic), c.Reason)
	case mirrors.PutStops:
		for _, stop := range c.Stops {
			if _, ok := s.followingPartition(m.ID, stop.Group); ok {
				s.mirrors.PutStop(stop)
			}
		}
	case mirrors.Verdict:
		if _, ok := s.followingPartition(m.ID, c.Group); ok {
			s.mirrors.PutVerdict(c)
		}
		if c.Difference == "" { // The version stays, or a series of these would keep the commits from being written.
			return nil, nil
		}
	case mirrors.PutCommits:
		m.PointAt = c.PointAt
		s.putEnds(m.ID, c.Ends)
		err = s.putCopiedCommits(&m, c.Commits)
	case mirrors.PutQueues:
		err = s.putCopiedQueues(m.ID, c.Queues)
	case mirrors.Trim:
		changes = s.trimMirrored(m.ID, c.Firsts)
	case mirrors.ClaimACLs:
		if !c.Apply(&m) {
			err = mirrorExceeds(galgo.CodeInvalidOptionValue, mirrors.LimitACLs, mirrors.ACLsMax)
		}
	case mirrors.Complete:
		m.CompleteAt, m.WasCompleteAt = c.At, 0 // The time may go back, or that of a wrong clock would stay.
	case mirrors.Close:
		m.Promoted = m.Promoted || c.Whole
		s.closeMirrored(&m, &c)
	case mirrors.PauseRetention:
		t, _ := s.topicOfMirror(s.mirrors.Resolve(m.ID, c.Topic))
		cow.Set(&s.restore.paused, t.key(), struct{}{})
	case mirrors.OpenTopics:
		changes = s.openMirrored(m.ID, c.Topics)
	}
	m.Version = s.applied
	s.mirrors.Put(m)
	return changes, err
}

func (s *state) removeMirror(id uint64) (changes []Change) {
	for _, e := range slices.Collect(s.mirrors.Topics(id)) {
		if t, ok := s.topicOfMirror(e); ok && isFollowing(e) {
			changes = s.dropTopic(t, changes)
		} else if ok {
			for p := range s.catalog.Partitions(t) {
				s.mirrors.RemovePartition(p.Group)
			}
		}
	}
	s.mirrors.Remove(id)
	return changes
}

// EncodeBackup is EncodeState without the mirrors, so that their credentials stay in the cluster (M18).
func (v *View) EncodeBackup() []byte {
	s := v.s
	s.mirrors = mirrors.New()
	return viewOf(s).EncodeState()
}

// mirrorsSize is the size of the section without the copied groups, which count for their subscriptions.
func (s *state) mirrorsSize() int {
	if s.mirrors.Len() == 0 {
		return 0
	}
	return listSectionSize(s.mirrors.Size()) + listSectionSize(s.mirrors.QueueBytes())
}

// appendMirrors appends the table, and then the consumer groups with Subscription.Copied as appendUnusedCopies does.
func (s *state) appendMirrors(b []byte) []byte {
	var copied []*ConsumerGroup
	for e := range s.mirrors.ReadOnly() {
		copied = append(copied, s.copiedGroups(e)...)
	}
	return stored.AppendList(s.mirrors.AppendSection(b), copied, func(b []byte, g *ConsumerGroup) []byte { return append(b, g.key()...) })
}

func (s *state) decodeMirrors(r *stored.Reader) {
	if !s.level.Has(schema.Mirrors) {
		r.Fail(stored.ErrCorrupt, "there are mirrors below level %d", schema.Level5)
	}
	s.mirrors.DecodeSection(r, func(group uint64) bool { return cow.Has(s.catalog.byGroup, group) })
	for m := range s.mirrors.All() {
		if m.WasCompleteAt > 0 && !s.level.Has(schema.WholeCopies) {
			r.Fail(stored.ErrCorrupt, "mirror %q has the time at which it was complete, below level 7", m.Name)
		}
	}
	var before groupKey
	for range r.Count(StateMax, groupKeySize) {
		key := groupKey(r.Bytes(groupKeySize))
		g, ok := cow.Get(s.groups.records, key)
		if !ok || key <= before || !g.madeByCoordinator() || !s.isMirrored(s.catalog.TopicOfGroup(g)) {
			r.Fail(stored.ErrCorrupt, "the copied consumer group %x is missing, out of order, or in no mirrored topic", key)
			return
		}
		k := *g.Subscription
		k.Copied, before = true, key
		s.groups.setSubscription(g, &k)
	}
}

// checkMirroredTopics needs the created ops, which a snapshot has after the sections.
func (s *state) checkMirroredTopics(r *stored.Reader) {
	for e := range s.mirrors.ReadOnly() {
		if _, ok := s.topicOfMirror(e); !ok {
			r.Fail(stored.ErrCorrupt, "the mirrored topic %q does not exist", e.Name)
		}
	}
}
