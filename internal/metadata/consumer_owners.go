package metadata

import (
	"encoding/binary"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

const (
	// ConsumersPerUserMax limits the single consumers that a user owns.
	ConsumersPerUserMax = 1 << 14
	// SharedConsumerMax is the highest number that clients use when a program names no consumer. These get no owner.
	SharedConsumerMax = 1

	consumerOwnerSize = groupKeySize + 4
)

// consumerOwners has, from Level5 on, the user who first stored an offset of each single consumer in a topic.
type consumerOwners struct {
	owners cow.Map[groupKey, uint32] // by topic and galgo.Consumer.OffsetKey
	counts cow.Map[uint32, int]      // by user
}

func newConsumerOwners() consumerOwners {
	return consumerOwners{cow.New[groupKey, uint32](), cow.New[uint32, int]()}
}

func (co *consumerOwners) copied() consumerOwners {
	return consumerOwners{cow.Clone(co.owners), cow.Clone(co.counts)}
}

func (co *consumerOwners) size() int { return listSectionSize(consumerOwnerSize * cow.Len(co.owners)) }

func (co *consumerOwners) count(user uint32) int {
	n, _ := cow.Get(co.counts, user)
	return n
}

func (co *consumerOwners) highestCount() (most int) {
	for n := range cow.From(co.counts, 0) {
		most = max(most, n)
	}
	return most
}

func (co *consumerOwners) put(key groupKey, user uint32) {
	co.remove(key)
	cow.Set(&co.owners, key, user)
	cow.Set(&co.counts, user, co.count(user)+1)
}

func (co *consumerOwners) remove(key groupKey) {
	if user, ok := cow.Get(co.owners, key); ok {
		cow.Delete(&co.owners, key)
		cow.Set(&co.counts, user, co.count(user)-1)
	}
}

func (co *consumerOwners) forgetTopic(t *Topic) {
	from, to := t.key().groups()
	cow.Between(cow.Clone(co.owners), from, to, func(key groupKey, _ uint32) bool { co.remove(key); return true })
}

func (co *consumerOwners) forgetUser(user uint32) {
	cow.Each(cow.Clone(co.owners), func(key groupKey, owner uint32) bool {
		if owner == user {
			co.remove(key)
		}
		return co.count(user) > 0
	})
}

// ownerOfConsumer ignores an owner who may no longer poll, so that a name is never blocked for ever.
func (s *state) ownerOfConsumer(t *Topic, c galgo.Consumer) (user uint32, ok bool) {
	if c.Kind != galgo.ConsumerSingle || cow.Len(s.consumers.owners) == 0 {
		return 0, false
	}
	key, _ := c.OffsetKey()
	user, ok = cow.Get(s.consumers.owners, t.key().group(key))
	return user, ok && s.authorizer().atAnyHost().allows(user, RulePoll, t.Stream, t.ID)
}

// ConsumerClaim is the body of schema.OperationClaimConsumer. The broker has checked the user's right to write the offset.
//
//	off  size  field
//	  0     1  version    1
//	  1     8  partition  consensus group of any partition of the topic
//	  9     4  key        number of the single consumer, or hash of its name
//	 13    12  user       id u32, born u64
//	 25     1  release    0: the user becomes the owner if there is none; 1: the consumer loses its owner
type ConsumerClaim struct {
	Partition uint64
	Key       uint32
	User      schema.Actor
	Release   bool
}

func (c ConsumerClaim) Encode() []byte {
	return stored.AppendBool(stored.AppendActor(le.AppendUint32(le.AppendUint64([]byte{stored.BodyVersion}, c.Partition), c.Key), c.User), c.Release)
}

// DecodeConsumerClaim reads the body of schema.OperationClaimConsumer.
func DecodeConsumerClaim(body []byte) (ConsumerClaim, error) {
	r := stored.NewReader("claim consumer body", body)
	r.Version(stored.BodyVersion)
	c := ConsumerClaim{r.Uint64(), r.Uint32(), stored.ReadActor(r), r.Bool()}
	return c, r.End()
}

// Due returns the topic of the consumer, or nil if the claim is not needed. atLimit means that the user can own no more.
func (c ConsumerClaim) Due(v *View) (t *Topic, atLimit bool) { return c.due(&v.s) }

// HasOwner reports whether the consumer has an owner in its topic.
func (c ConsumerClaim) HasOwner(v *View, t *Topic) bool {
	return cow.Has(v.s.consumers.owners, t.key().group(c.Key))
}

func (c ConsumerClaim) due(s *state) (t *Topic, atLimit bool) {
	p, ok := s.catalog.PartitionOf(c.Partition)
	if !ok || !s.level.Has(schema.ConsumerOwners) || c.Key <= SharedConsumerMax {
		return nil, false
	}
	t, _ = s.catalog.TopicOf(p)
	if c.Release {
		return t, false
	}
	_, owned := s.ownerOfConsumer(t, galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(c.Key)})
	if owned || s.users.isDeleted(c.User) || s.size() >= StateMax-growthMax {
		return nil, false
	}
	return t, s.consumers.count(c.User.User) >= ConsumersPerUserMax
}

func (s *state) applyConsumerClaim(c ConsumerClaim) Output {
	switch t, atLimit := c.due(s); {
	case t == nil || atLimit:
	case c.Release:
		s.consumers.remove(t.key().group(c.Key))
	default:
		s.consumers.put(t.key().group(c.Key), c.User.User)
	}
	return Output{Body: schema.AppendResultOK(nil)}
}

// appendConsumerOwners appends
//
//	size  field
//	   4  consumers  count; each, ascending:
//	  12    key      of the topic as u64, and of the consumer as u32, both big endian
//	   4    owner    id of a user
func (s *state) appendConsumerOwners(b []byte) []byte {
	b = le.AppendUint32(b, uint32(cow.Len(s.consumers.owners)))
	cow.Each(s.consumers.owners, func(key groupKey, user uint32) bool { b = le.AppendUint32(append(b, key...), user); return true })
	return b
}

func (s *state) decodeConsumerOwners(r *stored.Reader) {
	var before groupKey
	for range r.Count(StateMax, consumerOwnerSize) {
		key, user := r.Bytes(groupKeySize), r.Uint32()
		if r.Err() != nil || !s.level.Has(schema.ConsumerOwners) || groupKey(key) <= before ||
			!cow.Has(s.users.records, user) || !cow.Has(s.catalog.topics, topicKey(binary.BigEndian.Uint64(key))) {
			r.Fail(stored.ErrCorrupt, "the single consumer %x is out of order, lacks its topic or owner, or is recorded below level 5", key)
			return
		}
		before = groupKey(key)
		s.consumers.put(before, user)
	}
}
