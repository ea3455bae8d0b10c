package metadata

import (
	"errors"
	"iter"
	"slices"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
)

// Results of operations that a restore is involved in.
const (
	// CodeRestoreOutdated is the result of a RestoreOp that has been applied already, or that another one has overtaken.
	CodeRestoreOutdated = galgo.CodeStaleClient
	// CodeRestoring refuses a change of a topic that is being restored, or of its stream.
	CodeRestoring = galgo.CodeLifecycleBusy
)

// RestorePhase says how far a restore is. The numbers are stored.
type RestorePhase uint8

// A restore goes through the first three phases. From the first two it can go to RestoreRemoving, and then ends as
// RestoreFailed or RestoreCancelled.
const (
	RestoreCreating  RestorePhase = 1 + iota // its batches are added to the metadata
	RestoreImporting                         // the partitions import their messages
	RestoreDone
	RestoreRemoving // what it has added is removed
	RestoreFailed
	RestoreCancelled
)

func (p RestorePhase) String() string {
	return [...]string{"none", "creating", "importing", "done", "removing", "failed", "cancelled"}[p]
}

// RestoreSource says what is restored. It has all that another node needs to derive the same batches.
type RestoreSource struct {
	URL    string // of the store; never has credentials
	Series uint64
	// Backup is the number of the backup. For a point in time it is the first one after it, Until is that time, and
	// Earlier is the last backup before it, or 0.
	Backup, Earlier, Until uint64
	// Time is Until, or else the instant of the backup.
	Time uint64
	// Stream and Topic select a part of the backup, which gets the names AsStream and AsTopic. All four are empty for a
	// whole restore, and both topics for that of a stream.
	Stream, Topic     string
	AsStream, AsTopic string
	// Topics, Partitions and Bytes are the size of the selection.
	Topics, Partitions, Bytes uint64
	// Encrypted is set if the series was encrypted when the restore began. No node then takes plaintext for it.
	Encrypted bool
	// SchemaContext is the new context of the schemas, or empty if they stay in theirs. It needs Level5.
	SchemaContext string
	// OtherSchemas adds the schemas of the topics that are not restored, since the cluster lacks some. It needs Level5.
	OtherSchemas bool
	// LostUploads counts the uploads that the store has lost since the backup, and that the operator does without. It needs Level5.
	LostUploads uint32
}

// Whole reports whether everything is restored, with its ids.
func (s *RestoreSource) Whole() bool { return s.Stream == "" }

// Restore is the running restore, or else the last one. Times are in µs since the Unix epoch.
type Restore struct {
	// Number counts the restores of the cluster, and is 0 before the first. Token is random, and tells the node that has
	// proposed the restore that it is its own.
	Number, Token uint64
	RestoreSource
	Phase          RestorePhase
	Started, Ended uint64
	// Batches is the number of batches that have been added.
	Batches uint64
	// UsersSkipped counts the users of the backup whose names existed, and who were left as they are.
	UsersSkipped uint64
	// Delay says why the node DelayedNode waits. Failure says why the restore has failed.
	Delay, DelayedNode, Failure string
}

// Running reports whether the restore has not ended.
func (r *Restore) Running() bool { return r.Cancellable() || r.Phase == RestoreRemoving }

// Cancellable reports whether the restore still adds something.
func (r *Restore) Cancellable() bool {
	return r.Phase == RestoreCreating || r.Phase == RestoreImporting
}

// restoreTable holds the restore, and marks what it has created.
type restoreTable struct {
	last Restore
	// These exist only if the running restore completes.
	streams, users cow.Map[uint32, struct{}]
	topics         cow.Map[topicKey, struct{}]
	// paused holds the restored topics whose retention waits for the operator. An old backup of a topic with a short
	// expiry would otherwise be deleted at once. A promotion adds mirrored topics for the same reason.
	paused cow.Map[topicKey, struct{}]
	// denials undoes what the running restore has added to principals that it has not created.
	denials cow.Map[uint32, *policy.PrincipalChange]
}

func newRestoreTable() restoreTable {
	return restoreTable{Restore{}, cow.New[uint32, struct{}](), cow.New[uint32, struct{}](), cow.New[topicKey, struct{}](), cow.New[topicKey, struct{}](), newRestoredDenials()}
}

func (rt *restoreTable) copied() restoreTable {
	return restoreTable{rt.last, cow.Clone(rt.streams), cow.Clone(rt.users), cow.Clone(rt.topics), cow.Clone(rt.paused), cow.Clone(rt.denials)}
}

// size is the number of bytes that the marks take in a snapshot.
func (rt *restoreTable) size() int {
	return 8*(cow.Len(rt.streams)+cow.Len(rt.users)+cow.Len(rt.topics)+cow.Len(rt.paused)) + listSectionSize(rt.denials.Bytes)
}

// forgetTopic removes the marks of a deleted topic, because its id is reused.
func (rt *restoreTable) forgetTopic(t *Topic) {
	cow.Delete(&rt.topics, t.key())
	cow.Delete(&rt.paused, t.key())
}

// has reports whether a topic is being restored.
func (rt *restoreTable) has(t *Topic) bool { return cow.Has(rt.topics, t.key()) }

// hasPartition is has for the topic of a partition's consensus group.
func (rt *restoreTable) hasPartition(c *catalog, group uint64) bool {
	if cow.Len(rt.topics) == 0 {
		return false
	}
	p, ok := c.PartitionOf(group)
	return ok && cow.Has(rt.topics, keyOfTopic(p.Stream, p.Topic))
}

// hasConsumerGroup is has for the topic of a consumer group.
func (rt *restoreTable) hasConsumerGroup(g *ConsumerGroup) bool {
	return cow.Has(rt.topics, g.topicKey())
}

// touches reports whether a stream or one of its topics is being restored.
func (rt *restoreTable) touches(s *Stream) bool {
	from, to := topicsOf(s.ID)
	last, _, ok := cow.Before(rt.topics, to)
	return ok && last >= from || cow.Has(rt.streams, s.ID)
}

// Restore returns the running restore, or else the last one.
func (v *View) Restore() Restore { return v.s.restore.last }

// IsRestoring reports whether a topic is being restored. Its partitions are incomplete, and must not serve clients.
func (v *View) IsRestoring(t *Topic) bool { return v.s.restore.has(t) }

// IsImporting reports whether a topic is being restored, and has all its partitions, groups and commits in the metadata.
func (v *View) IsImporting(t *Topic) bool {
	return v.s.restore.last.Phase == RestoreImporting && v.s.restore.has(t)
}

// IsRestoringStream reports whether a stream or one of its topics is being restored.
func (v *View) IsRestoringStream(s *Stream) bool { return v.s.restore.touches(s) }

// IsRestoringGroup is IsRestoring for the topic of a partition's consensus group.
func (v *View) IsRestoringGroup(group uint64) bool {
	return v.s.restore.hasPartition(&v.s.catalog, group)
}

// IsUnusedCopy reports whether a consumer group was restored into a topic with another name, and nobody has joined or
// committed there since. The programs of the group read the original, so its lag in the copy says nothing about them.
func (v *View) IsUnusedCopy(g *ConsumerGroup) bool { return cow.Has(v.s.groups.unused, g.key()) }

// IsRetentionPaused reports whether a topic is exempt from retention and compaction, because it is being restored or
// the operator has not resumed them since.
func (v *View) IsRetentionPaused(t *Topic) bool {
	return v.s.restore.has(t) || cow.Has(v.s.restore.paused, t.key())
}

// RestoringTopics yields the topics that are being restored, by stream and id.
func (v *View) RestoringTopics() iter.Seq[*Topic] { return v.topicsAt(v.s.restore.topics) }

// PausedTopics yields the restored topics whose retention has not been resumed, by stream and id.
func (v *View) PausedTopics() iter.Seq[*Topic] { return v.topicsAt(v.s.restore.paused) }

// CountRestored returns the lengths of RestoringTopics and PausedTopics.
func (v *View) CountRestored() (restoring, paused int) {
	return cow.Len(v.s.restore.topics), cow.Len(v.s.restore.paused)
}

func (v *View) topicsAt(keys cow.Map[topicKey, struct{}]) iter.Seq[*Topic] {
	return func(yield func(*Topic) bool) {
		cow.Each(keys, func(key topicKey, _ struct{}) bool {
			t, _ := cow.Get(v.s.catalog.topics, key)
			return yield(t)
		})
	}
}

// TryRestore returns the error of the first of the ops that would be rejected if they were applied next. Apply reports
// only its code, because a text could never change. It takes time in proportion to the size of the state.
func (v *View) TryRestore(ops ...RestoreOp) error {
	m, err := Decode(v.EncodeState(), v.EncodeClients()) // Only the goroutine of the machine may copy its tables.
	if err != nil {
		return err
	}
	m.s.topology = topology.New() // The ops have no placement before the primary proposes them.
	for i := 0; err == nil && i < len(ops); i++ {
		m.s.applied++
		_, err = m.s.applyRestore(&ops[i], nil)
	}
	return err
}

func (m *Machine) onRestore(in *Input) Output {
	o, before := decoded(in, DecodeRestoreOp), m.s.copied()
	res, err := m.s.applyRestore(&o, in.placement)
	if err != nil {
		m.s, res = before, rejected(codeOf(err))
	}
	return Output{Body: res.body(), Ended: res.ended, Changes: res.changes, Unplaced: errors.Is(err, errUnplaced)}
}

var errRestoreOutdated = galgo.Errorf(CodeRestoreOutdated, "the restore has changed meanwhile; galgo restore status shows it")

// applyRestore may have changed the state when it returns an error.
func (s *state) applyRestore(o *RestoreOp, placed placement) (res result, err error) {
	r := &s.restore.last
	switch current := o.Number == r.Number; {
	case o.Step == RestoreBegin:
		return res, s.beginRestore(o)
	case current && o.Step == RestoreAdd && r.Phase == RestoreCreating && o.Index == r.Batches:
		r.Batches++
		res.changes, err = s.addBatch(&o.Batch, placed)
	case current && o.Step == RestoreImport && r.Phase == RestoreCreating && o.Index == r.Batches:
		r.Phase = RestoreImporting
	case current && o.Step == RestoreOpen && r.Phase == RestoreImporting:
		s.openRestored()
	case current && o.Step == RestoreDelay && r.Cancellable():
		r.Delay, r.DelayedNode = o.Reason, o.Node
	case current && o.Step == RestoreAbort && r.Cancellable():
		r.Phase, r.Failure, r.Delay, r.DelayedNode = RestoreRemoving, o.Reason, "", ""
	case current && o.Step == RestoreRemove && r.Phase == RestoreRemoving:
		res = s.removeRestored()
	case current && o.Step == RestoreResumeRetention && o.Index == r.Ended:
		s.resumeRetention(o.Source.Stream, o.Source.Topic)
	default:
		err = errRestoreOutdated
	}
	return res, err
}

// TryBeginRestore is TryRestore for an op of RestoreBegin, and takes no time.
func (v *View) TryBeginRestore(o *RestoreOp) error { return v.s.checkBegin(o) }

func (s *state) beginRestore(o *RestoreOp) error {
	if err := s.checkBegin(o); err != nil {
		return err
	}
	s.restore.last = Restore{Number: o.Number, Token: o.Token, RestoreSource: o.Source, Phase: RestoreCreating, Started: s.timestamp}
	if o.Source.Whole() { // The lost cluster may have begun its registry after the backup.
		s.passLostSchemaIDs(o.Source.Time)
	}
	return nil
}

func (s *state) checkBegin(o *RestoreOp) error {
	switch r := &s.restore.last; {
	case r.Running():
		return galgo.Errorf(CodeRestoring, "another restore is running; galgo restore status shows it, and galgo restore cancel ends it")
	case o.Number != r.Number+1 || !s.rooted:
		return errRestoreOutdated
	case o.Source.Whole() && cow.Len(s.catalog.streams) > 0:
		_, first, _ := cow.At(s.catalog.streams, 0)
		return galgo.Errorf(galgo.CodeStreamNameAlreadyExists, "a whole restore needs a cluster without streams, and this one has %d, such as %q; "+
			"restore a part with --stream or --topic, or use an empty cluster", cow.Len(s.catalog.streams), first.Name)
	}
	return nil
}

// openRestored opens all topics in one op, so that a program finds its output when it finds its input.
func (s *state) openRestored() {
	rt := newRestoreTable()
	rt.last, rt.paused = s.restore.last, s.restore.paused
	cow.Each(s.restore.topics, func(key topicKey, _ struct{}) bool {
		t, _ := cow.Get(s.catalog.topics, key)
		if s.level.Has(schema.OneRetention) { // An old limit of size has its meaning only with all partitions.
			normalized := *t
			normalized.Options = t.Options.WithUnknownSenders().Upgraded(t.Partitions, true)
			s.catalog.putTopic(&normalized)
		}
		if deletesMessages(t) {
			cow.Set(&rt.paused, key, struct{}{})
		}
		return true
	})
	rt.last.Phase, rt.last.Ended, rt.last.Delay, rt.last.DelayedNode = RestoreDone, s.timestamp, "", ""
	s.restore = rt
}

func deletesMessages(t *Topic) bool {
	return t.Options.Configs.Compacted() || t.Options.Limits(t.Partitions, false).Any()
}

// resumeRetention resumes it for one topic, for the topics of a stream if topic is empty, or for all if both are.
func (s *state) resumeRetention(stream, topic string) {
	if stream == "" {
		s.restore.paused = cow.New[topicKey, struct{}]()
	} else if owner, ok := s.catalog.Stream(galgo.NamedID(stream)); ok {
		for t := range s.catalog.Topics(owner) {
			if topic == "" || t.Name == topic {
				cow.Delete(&s.restore.paused, t.key())
			}
		}
	}
}

// removeRestored removes about RestoreBatchMax of the objects that the restore has created, and ends it after the last.
// A stream stays if a client has created a topic in it.
func (s *state) removeRestored() (res result) {
	rt := &s.restore
	s.principals.RemoveRestored(rt.last.Number)
	rt.undoDenials(&s.principals)
	for work := 0; work+len(res.changes) < RestoreBatchMax; work++ {
		if id, _, ok := cow.At(rt.users, 0); ok {
			u, _ := cow.Get(s.users.records, id)
			res.ended = slices.Concat(res.ended, s.removeUser(u))
		} else if key, _, ok := cow.At(rt.topics, 0); ok {
			t, _ := cow.Get(s.catalog.topics, key)
			res.changes = s.dropTopic(t, res.changes)
		} else if id, _, ok := cow.At(rt.streams, 0); ok {
			cow.Delete(&rt.streams, id)
			if stream, _ := cow.Get(s.catalog.streams, id); stream.Topics == 0 {
				s.dropStream(stream)
			}
		} else {
			rt.last.Phase, rt.last.Ended = RestoreCancelled, s.timestamp
			if rt.last.Failure != "" {
				rt.last.Phase = RestoreFailed
			}
			break
		}
	}
	return res
}
