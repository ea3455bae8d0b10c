package metadata

import (
	"math"

	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/stored"
	"galgo/internal/metadata/subjects"
)

// RestoreURLMax limits RestoreSource.URL, in bytes.
const RestoreURLMax = BackupReasonMax

// RestoreStep is what a RestoreOp does. Each comment lists the fields that the step uses besides Number.
type RestoreStep uint8

// The steps. The numbers are stored.
const (
	RestoreBegin  RestoreStep = 1 + iota // Token, Source; Number follows that of the last restore
	RestoreAdd                           // Batch; Index is the number of batches before it
	RestoreImport                        // Index is the number of all batches
	RestoreOpen                          // all partitions have been imported
	RestoreDelay                         // Node, Reason; both are empty when the store works again
	RestoreAbort                         // Reason, which is empty if the operator cancels
	RestoreRemove                        // removes a part of what an aborted restore has added
	// RestoreResumeRetention uses Source.Stream and Source.Topic. Index is Restore.Ended, so that an op that is
	// delayed does not apply to topics which have been opened since.
	RestoreResumeRetention
)

// RestoreOp is the body of schema.OperationRestore. Applying one again does no harm.
//
//	size  field
//	   1  version  1
//	   1  step
//	  24  number, token, index: u64 each
//	 1+n  node
//	 2+n  reason   UTF-8
//	   n  source   see appendRestoreSource
//	   n  batch    see appendRestoreBatch
type RestoreOp struct {
	Step                 RestoreStep
	Number, Token, Index uint64
	Node, Reason         string
	Source               RestoreSource
	Batch                RestoreBatch
}

// Encode returns the body. It shortens a long Reason.
func (o RestoreOp) Encode() []byte {
	b := stored.AppendUint64s([]byte{stored.BodyVersion, uint8(o.Step)}, o.Number, o.Token, o.Index)
	return appendRestoreBatch(appendRestoreSource(appendReason(stored.AppendName(b, o.Node), o.Reason), &o.Source), &o.Batch)
}

// DecodeRestoreOp reads the body of schema.OperationRestore.
func DecodeRestoreOp(body []byte) (RestoreOp, error) {
	r := stored.NewReader("restore body", body)
	r.Version(stored.BodyVersion)
	o := RestoreOp{RestoreStep(r.Uint8()), r.Uint64(), r.Uint64(), r.Uint64(), r.Name(0, NameMax), readReason(r), readRestoreSource(r), readRestoreBatch(r)}
	if o.Step < RestoreBegin || o.Step > RestoreResumeRetention {
		r.Fail(stored.ErrVersion, "step %d is unknown", o.Step)
	}
	return o, r.End()
}

// appendRestoreSource appends
//
//	size  field
//	 2+n  url
//	  64  series, backup, earlier, until, time, topics, partitions, bytes: u64 each
//	 4+n  stream, topic, as_stream, as_topic: 1+n each
//	 2+n  context  from level 5, and only if the schemas get a new one: the byte 2, and its name as 1+n
//	   1  others   from level 5, and only if the schemas of other topics come too: the byte 3
//	   5  lost     from level 5, and only if the restore does without uploads that the store has lost: the byte 4, and their count as u32
//	   1  encrypted: 0 or 1
func appendRestoreSource(b []byte, s *RestoreSource) []byte {
	b = stored.AppendUint64s(appendReason(b, s.URL), s.Series, s.Backup, s.Earlier, s.Until, s.Time, s.Topics, s.Partitions, s.Bytes)
	if b = stored.AppendNames(b, s.Stream, s.Topic, s.AsStream, s.AsTopic); s.SchemaContext != "" {
		b = stored.AppendName(append(b, schemaContextFollows), s.SchemaContext)
	}
	if s.OtherSchemas {
		b = append(b, withOtherSchemas)
	}
	if s.LostUploads > 0 {
		b = le.AppendUint32(append(b, lostUploadsFollow), s.LostUploads)
	}
	return stored.AppendBool(b, s.Encrypted)
}

// These are no values of the field that comes otherwise.
const schemaContextFollows, withOtherSchemas, lostUploadsFollow = 2, 3, 4

func readRestoreSource(r *stored.Reader) RestoreSource {
	s := RestoreSource{
		URL: readReason(r), Series: r.Uint64(), Backup: r.Uint64(), Earlier: r.Uint64(), Until: r.Uint64(), Time: r.Uint64(), Topics: r.Uint64(), Partitions: r.Uint64(), Bytes: r.Uint64(),
		Stream: r.Name(0, NameMax), Topic: r.Name(0, NameMax), AsStream: r.Name(0, NameMax), AsTopic: r.Name(0, NameMax),
	}
	if ahead := *r; ahead.Uint8() == schemaContextFollows {
		r.Uint8()
		s.SchemaContext = r.Name(1, NameMax)
	}
	if ahead := *r; ahead.Uint8() == withOtherSchemas {
		r.Uint8()
		s.OtherSchemas = true
	}
	if ahead := *r; ahead.Uint8() == lostUploadsFollow && ahead.Uint32() > 0 {
		r.Uint8()
		s.LostUploads = r.Uint32()
	}
	s.Encrypted = r.Bool()
	return s
}

// appendRestoreBatch appends these lists, each after its count as u32. Names and other fields are encoded as in a snapshot.
//
//	streams  id, name
//	topics   stream, name, id, offset_epoch, next_consumer_group, options, first, epochs (count; each u32);
//	         from level 7 after a 0 if the options have all rules of the topic
//	users    id, spare_id, name, created_at, password, active, permissions
//	tokens   user, name, hash, expires_at; from level 5 perhaps after a 0 and the origin
//	groups   stream, topic, name, id, unused, origin, owner, creator, payer, offsets (count; each as AppendCommittedOffset says)
//	principals  as PrincipalChange; an empty list at the end has no count either
//	configs     from level 5, as in the snapshot; the same
//	queues      from level 5, and only if there are any, after the byte 2: the names of stream, topic, creator and exporter, with target, and the queue
//	schemas     from level 5, and only if there are any: one subjects.Batch, without a count
func appendRestoreBatch(b []byte, batch *RestoreBatch) []byte {
	b = stored.AppendList(b, batch.Streams, func(b []byte, e RestoredStream) []byte { return stored.AppendName(le.AppendUint32(b, e.ID), e.Name) })
	b = stored.AppendList(b, batch.Topics, func(b []byte, e RestoredTopic) []byte {
		if e.RulesInOptions {
			b = append(b, 0) // No name of a stream is empty.
		}
		b = le.AppendUint32(le.AppendUint32(stored.AppendNames(b, e.Stream, e.Name), e.ID), e.OffsetEpoch)
		b = e.Options.AppendState(le.AppendUint64(b, e.NextConsumerGroup))
		return stored.AppendList(le.AppendUint32(b, e.First), e.Epochs, le.AppendUint32)
	})
	b = stored.AppendList(b, batch.Users, func(b []byte, e RestoredUser) []byte {
		b = le.AppendUint64(stored.AppendName(le.AppendUint32(le.AppendUint32(b, e.ID), e.SpareID), e.Name), e.CreatedAt)
		return appendPermissions(stored.AppendBool(appendHash(b, e.PasswordHash), e.Active), e.Permissions)
	})
	b = stored.AppendList(b, batch.Tokens, func(b []byte, e RestoredToken) []byte {
		if e.Origin.Maker != MadeByUnknown {
			b = e.Origin.append(append(b, 0)) // No name of a user is empty.
		}
		return le.AppendUint64(append(stored.AppendNames(b, e.User, e.Name), e.Hash[:]...), e.ExpiresAt)
	})
	b = stored.AppendList(b, batch.Groups, func(b []byte, e RestoredGroup) []byte {
		b = append(stored.AppendBool(le.AppendUint32(stored.AppendNames(b, e.Stream, e.Topic, e.Name), e.ID), e.Unused), uint8(e.Origin))
		return stored.AppendList(stored.AppendNames(b, e.Owner, e.Creator, e.Payer), e.Offsets, stored.AppendCommittedOffset)
	})
	if len(batch.Principals)+len(batch.Configs)+len(batch.Queues) == 0 && batch.Schemas == nil {
		return b
	}
	b = stored.AppendList(b, batch.Principals, func(b []byte, c policy.PrincipalChange) []byte { return c.Append(b) })
	if len(batch.Configs)+len(batch.Queues) == 0 && batch.Schemas == nil {
		return b
	}
	if b = appendRestoredQueues(stored.AppendList(b, batch.Configs, appendConfigSet), batch.Queues); batch.Schemas == nil {
		return b
	}
	return subjects.AppendBatch(b, batch.Schemas)
}

func readRestoreBatch(r *stored.Reader) RestoreBatch {
	b := RestoreBatch{
		stored.ReadList(r, RestoreBatchMax, 1, func() RestoredStream { return RestoredStream{readBelow(r, StreamsMax), r.Name(1, NameMax)} }),
		stored.ReadList(r, RestoreBatchMax, 1, func() RestoredTopic { return readRestoredTopic(r) }),
		stored.ReadList(r, 1, 1, func() RestoredUser {
			return RestoredUser{readBelow(r, UsersMax), readBelow(r, UsersMax+1), r.Name(1, NameMax), r.Uint64(), readPasswordHash(r), r.Bool(), readPermissions(r)}
		}),
		stored.ReadList(r, RestoreBatchMax, 1, func() RestoredToken { return readRestoredToken(r) }),
		stored.ReadList(r, RestoreBatchMax, 1, func() RestoredGroup { return readRestoredGroup(r) }),
		nil, nil, nil, nil,
	}
	if r.Err() == nil && r.Left() > 0 {
		if b.Principals = stored.ReadList(r, 1, 1, func() policy.PrincipalChange { return policy.ReadPrincipalChange(r) }); b.Principals == nil && r.Left() == 0 {
			r.Fail(stored.ErrCorrupt, "the list of principals is empty")
		}
	}
	if r.Err() == nil && r.Left() > 0 {
		if b.Configs = stored.ReadList(r, RestoreBatchMax, configSetSizeMin, func() ConfigSet { return readConfigSet(r) }); b.Configs == nil && r.Left() == 0 {
			r.Fail(stored.ErrCorrupt, "the list of configs is empty")
		}
	}
	b.Queues = readRestoredQueues(r)
	if r.Err() == nil && r.Left() > 0 {
		b.Schemas = subjects.ReadBatch(r, RestoreBatchMax)
	}
	if b.partitions() > RestoreBatchMax {
		r.Fail(stored.ErrCorrupt, "%d partitions, at most %d", b.partitions(), RestoreBatchMax)
	}
	return b
}

// readBelow reads an id.
func readBelow(r *stored.Reader, limit uint32) uint32 {
	id := r.Uint32()
	if id >= limit {
		r.Fail(stored.ErrCorrupt, "id %d, at most %d", id, limit-1)
	}
	return id
}

func readRestoredTopic(r *stored.Reader) RestoredTopic {
	ahead := *r
	rulesInOptions := ahead.Uint8() == 0
	if rulesInOptions {
		r.Uint8()
	}
	e := RestoredTopic{r.Name(1, NameMax), r.Name(1, NameMax), readBelow(r, TopicsMax), r.Uint32(), r.Uint64(), stored.ReadTopicOptions(r), r.Uint32(), stored.ReadList(r, RestoreBatchMax, 4, r.Uint32), rulesInOptions}
	if e.NextConsumerGroup > ConsumerGroupsMax {
		r.Fail(stored.ErrCorrupt, "the next consumer group id is %d, at most %d", e.NextConsumerGroup, uint64(ConsumerGroupsMax))
	}
	return e
}

func readRestoredToken(r *stored.Reader) RestoredToken {
	var origin TokenOrigin
	if ahead := *r; ahead.Uint8() == 0 {
		r.Uint8()
		origin = readTokenOrigin(r)
	}
	e := RestoredToken{User: r.Name(1, NameMax), Name: r.Name(1, NameMax)}
	copy(e.Hash[:], r.Bytes(uint64(len(e.Hash))))
	e.ExpiresAt, e.Origin = r.Uint64(), origin
	return e
}

func readRestoredGroup(r *stored.Reader) RestoredGroup {
	e := RestoredGroup{
		r.Name(1, NameMax), r.Name(1, NameMax), r.Name(1, NameMax), r.Uint32(), r.Bool(), Origin(r.Uint8()),
		r.Name(0, NameMax), r.Name(0, NameMax), r.Name(0, NameMax), readCommittedOffsets(r, PartitionsMax),
	}
	if e.Origin > OriginCoordinator || e.Origin == OriginExisting && len(e.Offsets) > 0 {
		r.Fail(stored.ErrCorrupt, "consumer group %q has %d offsets with origin %d: the origin is unknown or allows no offsets", e.Name, len(e.Offsets), e.Origin)
	}
	return e
}

// appendRestore appends
//
//	size  field
//	   1  phase
//	  48  number, token, started, ended, batches, users_skipped: u64 each
//	 1+n  delayed_node
//	 4+n  delay, failure: 2+n each
//	   n  source   see appendRestoreSource
//	16+n  streams, users, topics, paused: a count as u32 and ascending u64 each; a topic is stream<<17 | id
func (s *state) appendRestore(b []byte) []byte {
	rt, r := &s.restore, &s.restore.last
	b = stored.AppendUint64s(append(b, uint8(r.Phase)), r.Number, r.Token, r.Started, r.Ended, r.Batches, r.UsersSkipped)
	b = appendRestoreSource(appendReason(appendReason(stored.AppendName(b, r.DelayedNode), r.Delay), r.Failure), &r.RestoreSource)
	return appendMarks(appendMarks(appendMarks(appendMarks(b, rt.streams), rt.users), rt.topics), rt.paused)
}

func (s *state) decodeRestore(r *stored.Reader) {
	rt := &s.restore
	rt.last = Restore{
		Phase: RestorePhase(r.Uint8()), Number: r.Uint64(), Token: r.Uint64(), Started: r.Uint64(), Ended: r.Uint64(), Batches: r.Uint64(), UsersSkipped: r.Uint64(),
		DelayedNode: r.Name(0, NameMax), Delay: readReason(r), Failure: readReason(r), RestoreSource: readRestoreSource(r),
	}
	isTopic := func(key topicKey) bool { return cow.Has(s.catalog.topics, key) }
	readMarks(r, &rt.streams, func(id uint32) bool { return cow.Has(s.catalog.streams, id) })
	readMarks(r, &rt.users, func(id uint32) bool { return id != RootUser && cow.Has(s.users.records, id) })
	readMarks(r, &rt.topics, isTopic)
	readMarks(r, &rt.paused, isTopic)
	marks := cow.Len(rt.streams) + cow.Len(rt.users) + cow.Len(rt.topics)
	if phase := rt.last.Phase; (phase < RestoreCreating) != (rt.last.Number == 0) || phase > RestoreCancelled || marks > 0 && !rt.last.Running() {
		r.Fail(stored.ErrCorrupt, "a restore in phase %d has %d unfinished objects: the phase is unknown or allows none", phase, marks)
	}
}

// appendUnusedCopies appends
//
//	size  field
//	   4  count    each, ascending:
//	   8    topic  stream<<17 | id, big endian
//	   4    group  big endian
func (s *state) appendUnusedCopies(b []byte) []byte {
	b = le.AppendUint32(b, uint32(cow.Len(s.groups.unused)))
	cow.Each(s.groups.unused, func(key groupKey, _ struct{}) bool { b = append(b, key...); return true })
	return b
}

func (s *state) decodeUnusedCopies(r *stored.Reader) {
	var before groupKey
	for range r.Count(math.MaxUint32, groupKeySize) {
		key := groupKey(r.Bytes(groupKeySize))
		if key <= before || !cow.Has(s.groups.records, key) {
			r.Fail(stored.ErrCorrupt, "the unused consumer group %x is missing or out of order", key)
			return
		}
		cow.Set(&s.groups.unused, key, struct{}{})
		before = key
	}
}

type markKey interface {
	~uint32 | ~uint64
}

func appendMarks[K markKey](b []byte, marks cow.Map[K, struct{}]) []byte {
	b = le.AppendUint32(b, uint32(cow.Len(marks)))
	cow.Each(marks, func(key K, _ struct{}) bool { b = le.AppendUint64(b, uint64(key)); return true })
	return b
}

func readMarks[K markKey](r *stored.Reader, marks *cow.Map[K, struct{}], exists func(K) bool) {
	var before uint64
	for i := range r.Count(math.MaxUint32, 8) {
		key := r.Uint64()
		if i > 0 && key <= before || uint64(K(key)) != key || !exists(K(key)) {
			r.Fail(stored.ErrCorrupt, "the restore names object %d, which is missing or out of order", key)
			return
		}
		cow.Set(marks, K(key), struct{}{})
		before = key
	}
}
