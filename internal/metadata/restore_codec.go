package metadata

import (
	"math"

	"galgo/internal/metadata/cow"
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
	b := appendUint64s([]byte{internalVersion, uint8(o.Step)}, o.Number, o.Token, o.Index)
	return appendRestoreBatch(appendRestoreSource(appendReason(appendName(b, o.Node), o.Reason), &o.Source), &o.Batch)
}

// DecodeRestoreOp reads the body of schema.OperationRestore.
func DecodeRestoreOp(body []byte) (RestoreOp, error) {
	r := reader{part: "restore body", b: body}
	r.version(internalVersion)
	o := RestoreOp{RestoreStep(r.u8()), r.u64(), r.u64(), r.u64(), r.name(0, NameMax), r.reason(), r.restoreSource(), r.restoreBatch()}
	if o.Step < RestoreBegin || o.Step > RestoreResumeRetention {
		r.fail(ErrVersion, "step %d is unknown", o.Step)
	}
	return o, r.end()
}

// appendRestoreSource appends
//
//	size  field
//	 2+n  url
//	  64  series, backup, earlier, until, time, topics, partitions, bytes: u64 each
//	 4+n  stream, topic, as_stream, as_topic: 1+n each
//	   1  encrypted: 0 or 1
func appendRestoreSource(b []byte, s *RestoreSource) []byte {
	b = appendUint64s(appendReason(b, s.URL), s.Series, s.Backup, s.Earlier, s.Until, s.Time, s.Topics, s.Partitions, s.Bytes)
	return appendBool(appendNames(b, s.Stream, s.Topic, s.AsStream, s.AsTopic), s.Encrypted)
}

func (r *reader) restoreSource() RestoreSource {
	return RestoreSource{
		URL: r.reason(), Series: r.u64(), Backup: r.u64(), Earlier: r.u64(), Until: r.u64(), Time: r.u64(), Topics: r.u64(), Partitions: r.u64(), Bytes: r.u64(),
		Stream: r.name(0, NameMax), Topic: r.name(0, NameMax), AsStream: r.name(0, NameMax), AsTopic: r.name(0, NameMax), Encrypted: r.bool(),
	}
}

func appendNames(b []byte, names ...string) []byte {
	for _, name := range names {
		b = appendName(b, name)
	}
	return b
}

// appendRestoreBatch appends these lists, each after its count as u32. Names and other fields are encoded as in a snapshot.
//
//	streams  id, name
//	topics   stream, name, id, offset_epoch, next_consumer_group, options, first, epochs (count; each u32)
//	users    id, spare_id, name, created_at, password, active, permissions
//	tokens   user, name, hash, expires_at; from level 5 perhaps after a 0 and the origin
//	groups   stream, topic, name, id, unused, origin, owner, creator, payer, offsets (count; each as appendCommittedOffset says)
//	principals  as PrincipalChange; an empty list at the end has no count either
//	configs     from level 5, as in the snapshot; the same
func appendRestoreBatch(b []byte, batch *RestoreBatch) []byte {
	b = appendList(b, batch.Streams, func(b []byte, e RestoredStream) []byte { return appendName(le.AppendUint32(b, e.ID), e.Name) })
	b = appendList(b, batch.Topics, func(b []byte, e RestoredTopic) []byte {
		b = le.AppendUint32(le.AppendUint32(appendNames(b, e.Stream, e.Name), e.ID), e.OffsetEpoch)
		b = e.Options.AppendState(le.AppendUint64(b, e.NextConsumerGroup))
		return appendList(le.AppendUint32(b, e.First), e.Epochs, le.AppendUint32)
	})
	b = appendList(b, batch.Users, func(b []byte, e RestoredUser) []byte {
		b = le.AppendUint64(appendName(le.AppendUint32(le.AppendUint32(b, e.ID), e.SpareID), e.Name), e.CreatedAt)
		return appendPermissions(appendBool(appendHash(b, e.PasswordHash), e.Active), e.Permissions)
	})
	b = appendList(b, batch.Tokens, func(b []byte, e RestoredToken) []byte {
		if e.Origin.Maker != MadeByUnknown {
			b = e.Origin.append(append(b, 0)) // No name of a user is empty.
		}
		return le.AppendUint64(append(appendNames(b, e.User, e.Name), e.Hash[:]...), e.ExpiresAt)
	})
	b = appendList(b, batch.Groups, func(b []byte, e RestoredGroup) []byte {
		b = append(appendBool(le.AppendUint32(appendNames(b, e.Stream, e.Topic, e.Name), e.ID), e.Unused), uint8(e.Origin))
		return appendList(appendNames(b, e.Owner, e.Creator, e.Payer), e.Offsets, appendCommittedOffset)
	})
	if len(batch.Principals)+len(batch.Configs) == 0 {
		return b
	}
	b = appendList(b, batch.Principals, func(b []byte, c PrincipalChange) []byte { return c.Append(b) })
	if len(batch.Configs) == 0 {
		return b
	}
	return appendList(b, batch.Configs, appendConfigSet)
}

func (r *reader) restoreBatch() RestoreBatch {
	b := RestoreBatch{
		readList(r, RestoreBatchMax, 1, func() RestoredStream { return RestoredStream{r.below(StreamsMax), r.name(1, NameMax)} }),
		readList(r, RestoreBatchMax, 1, r.restoredTopic),
		readList(r, 1, 1, func() RestoredUser {
			return RestoredUser{r.below(UsersMax), r.below(UsersMax + 1), r.name(1, NameMax), r.u64(), r.passwordHash(), r.bool(), r.permissions()}
		}),
		readList(r, RestoreBatchMax, 1, r.restoredToken),
		readList(r, RestoreBatchMax, 1, r.restoredGroup),
		nil, nil,
	}
	if r.err == nil && r.off < len(r.b) {
		if b.Principals = readList(r, 1, 1, func() PrincipalChange { return readPrincipalChange(r) }); b.Principals == nil && r.off == len(r.b) {
			r.fail(ErrCorrupt, "the list of principals is empty")
		}
	}
	if r.err == nil && r.off < len(r.b) {
		if b.Configs = readList(r, RestoreBatchMax, configSetSizeMin, func() ConfigSet { return readConfigSet(r) }); b.Configs == nil {
			r.fail(ErrCorrupt, "the list of configs is empty")
		}
	}
	if b.partitions() > RestoreBatchMax {
		r.fail(ErrCorrupt, "%d partitions, at most %d", b.partitions(), RestoreBatchMax)
	}
	return b
}

// below reads an id.
func (r *reader) below(limit uint32) uint32 {
	id := r.u32()
	if id >= limit {
		r.fail(ErrCorrupt, "id %d, at most %d", id, limit-1)
	}
	return id
}

func (r *reader) restoredTopic() RestoredTopic {
	e := RestoredTopic{r.name(1, NameMax), r.name(1, NameMax), r.below(TopicsMax), r.u32(), r.u64(), r.topicOptions(), r.u32(), readList(r, RestoreBatchMax, 4, r.u32)}
	if e.NextConsumerGroup > ConsumerGroupsMax {
		r.fail(ErrCorrupt, "the next consumer group id is %d, at most %d", e.NextConsumerGroup, uint64(ConsumerGroupsMax))
	}
	return e
}

func (r *reader) restoredToken() RestoredToken {
	var origin TokenOrigin
	if ahead := *r; ahead.u8() == 0 {
		r.u8()
		origin = readTokenOrigin(r)
	}
	e := RestoredToken{User: r.name(1, NameMax), Name: r.name(1, NameMax)}
	copy(e.Hash[:], r.bytes(uint64(len(e.Hash))))
	e.ExpiresAt, e.Origin = r.u64(), origin
	return e
}

func (r *reader) restoredGroup() RestoredGroup {
	e := RestoredGroup{
		r.name(1, NameMax), r.name(1, NameMax), r.name(1, NameMax), r.u32(), r.bool(), Origin(r.u8()),
		r.name(0, NameMax), r.name(0, NameMax), r.name(0, NameMax), r.committedOffsets(PartitionsMax),
	}
	if e.Origin > OriginCoordinator || e.Origin == OriginExisting && len(e.Offsets) > 0 {
		r.fail(ErrCorrupt, "consumer group %q has %d offsets with origin %d: the origin is unknown or allows no offsets", e.Name, len(e.Offsets), e.Origin)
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
func appendRestore(s *state, b []byte) []byte {
	rt, r := &s.restore, &s.restore.last
	b = appendUint64s(append(b, uint8(r.Phase)), r.Number, r.Token, r.Started, r.Ended, r.Batches, r.UsersSkipped)
	b = appendRestoreSource(appendReason(appendReason(appendName(b, r.DelayedNode), r.Delay), r.Failure), &r.RestoreSource)
	return appendMarks(appendMarks(appendMarks(appendMarks(b, rt.streams), rt.users), rt.topics), rt.paused)
}

func decodeRestore(s *state, r *reader) {
	rt := &s.restore
	rt.last = Restore{
		Phase: RestorePhase(r.u8()), Number: r.u64(), Token: r.u64(), Started: r.u64(), Ended: r.u64(), Batches: r.u64(), UsersSkipped: r.u64(),
		DelayedNode: r.name(0, NameMax), Delay: r.reason(), Failure: r.reason(), RestoreSource: r.restoreSource(),
	}
	isTopic := func(key topicKey) bool { return cow.Has(s.catalog.topics, key) }
	readMarks(r, &rt.streams, func(id uint32) bool { return cow.Has(s.catalog.streams, id) })
	readMarks(r, &rt.users, func(id uint32) bool { return id != RootUser && cow.Has(s.users.records, id) })
	readMarks(r, &rt.topics, isTopic)
	readMarks(r, &rt.paused, isTopic)
	marks := cow.Len(rt.streams) + cow.Len(rt.users) + cow.Len(rt.topics)
	if phase := rt.last.Phase; phase < RestoreCreating || phase > RestoreCancelled || marks > 0 && !rt.last.Running() {
		r.fail(ErrCorrupt, "a restore in phase %d has %d unfinished objects: the phase is unknown or allows none", phase, marks)
	}
}

// appendUnusedCopies appends
//
//	size  field
//	   4  count    each, ascending:
//	   8    topic  stream<<17 | id, big endian
//	   4    group  big endian
func appendUnusedCopies(s *state, b []byte) []byte {
	b = le.AppendUint32(b, uint32(cow.Len(s.groups.unused)))
	cow.Each(s.groups.unused, func(key groupKey, _ struct{}) bool { b = append(b, key...); return true })
	return b
}

func decodeUnusedCopies(s *state, r *reader) {
	var before groupKey
	for range r.count(math.MaxUint32, groupKeySize) {
		key := groupKey(r.bytes(groupKeySize))
		if key <= before || !cow.Has(s.groups.records, key) {
			r.fail(ErrCorrupt, "the unused consumer group %x is missing or out of order", key)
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

func readMarks[K markKey](r *reader, marks *cow.Map[K, struct{}], exists func(K) bool) {
	var before uint64
	for i := range r.count(math.MaxUint32, 8) {
		key := r.u64()
		if i > 0 && key <= before || uint64(K(key)) != key || !exists(K(key)) {
			r.fail(ErrCorrupt, "the restore names object %d, which is missing or out of order", key)
			return
		}
		cow.Set(marks, K(key), struct{}{})
		before = key
	}
}
