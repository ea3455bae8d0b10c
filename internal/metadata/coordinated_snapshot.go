package metadata

import (
	"math"
	"slices"

	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

// stateVersionCoordinated is the snapshot version of a state with coordinated groups: version 1,
// followed by the output of appendCoordinatedGroups. A state without them is written as version 1,
// which earlier releases can read.
const stateVersionCoordinated = 2

// Minimum sizes of records in bytes, with empty names.
const (
	coordinatedSizeMin  = 1 + 8 + 8 + 24 + 4
	subscriptionSizeMin = 8 + 1 + 8 + 4 + 4
	subscriberSizeMin   = 1 + 1 + 4
)

// subscriptionSizeLevel3 is the number of bytes that version 3 adds to a subscription.
const subscriptionSizeLevel3 = 12 - 8 + 12

// appendCoordinatedGroups appends the coordinated groups, ascending by name:
//
//	size  field
//	   4  groups     count, in version 2 at least 1; each:
//	 1+n    name
//	   8    version  op of its last write
//	   8    used     µs
//	24+n    result   of the last rebalance, as appendRebalance says
//	   8    creator  from version 3: born of the user who made it
//	   8    payer    from version 3: born of the user who is charged for it
//	   8    charge   from version 3: bytes
//	   1    expiry   from version 3: 0 never, 1 without offsets, 2 with offsets
//	   4    topics   count of subscriptions; each, ascending:
//	   8      key      in version 2: stream<<44 | topic<<32 | consumer group
//	  12      ids      from version 3: stream, topic, consumer group
//	  12      owner    from version 3: user, born
//	   1      origin   0 existing, 1 adopted, 2 created by the coordinator
//	   8      used     µs
//	 4+n      members  as appendSubscribers says
//	   4      offsets  count; each, ascending, as AppendCommittedOffset says
func (s *state) appendCoordinatedGroups(b []byte) []byte {
	b = le.AppendUint32(b, uint32(cow.Count(&s.coordinated.records)))
	cow.ByName(&s.coordinated.records, func(k *CoordinatedGroup) bool {
		name := k.Name
		b = le.AppendUint64(le.AppendUint64(stored.AppendName(b, name), k.Version), k.Used)
		b = appendRebalance(b, &k.Rebalance)
		if s.level >= schema.Level3 {
			b = le.AppendUint64(le.AppendUint64(b, k.account.creator), k.account.payer)
			b = append(le.AppendUint64(b, k.account.charge), uint8(k.account.expiry))
		}
		b = stored.AppendList(b, s.groups.Subscriptions(name), s.appendSubscription)
		return true
	})
	return b
}

func (s *state) appendSubscription(b []byte, g *ConsumerGroup) []byte {
	if s.level < schema.Level3 {
		b = le.AppendUint64(b, uint64(g.Stream)<<44|uint64(g.Topic)<<32|uint64(g.ID))
	} else {
		b = le.AppendUint32(le.AppendUint32(le.AppendUint32(b, g.Stream), g.Topic), g.ID)
		b = le.AppendUint64(le.AppendUint32(b, g.Subscription.Owner.User), g.Subscription.Owner.Born)
	}
	b = le.AppendUint64(append(b, uint8(g.Subscription.Origin)), g.Subscription.Used)
	return stored.AppendList(appendSubscribers(b, g.Subscription.Members), g.Subscription.Offsets, stored.AppendCommittedOffset)
}

func (s *state) decodeCoordinatedGroups(r *stored.Reader) {
	n, before := r.Count(uint64(s.limits().coordinatedGroups), coordinatedSizeMin), ""
	if n == 0 && s.level < schema.Level3 {
		r.Fail(stored.ErrCorrupt, "a snapshot of version %d must have a coordinated group, but has none", stateVersionCoordinated)
	}
	for range n {
		k := &CoordinatedGroup{Name: r.Name(1, NameMax), Version: r.Uint64(), Used: r.Uint64(), Rebalance: readRebalance(r)}
		if s.level >= schema.Level3 {
			k.account = readAccount(r)
		}
		if k.Name <= before || k.Version < 1 || k.Version > s.applied {
			r.Fail(stored.ErrCorrupt, "coordinated group %q is out of order or has an invalid version: op %d, previous group %q, last applied op %d", k.Name, k.Version, before, s.applied)
			return
		}
		s.coordinated.put(k)
		s.decodeSubscriptions(r, k.Name)
		before = k.Name
	}
}

func readAccount(r *stored.Reader) account {
	a := account{r.Uint64(), r.Uint64(), r.Uint64(), expiryKind(r.Uint8()), nil}
	if a.charge < chargeMin || a.charge > SnapshotMax || a.expiry > expiresWithOffsets {
		r.Fail(stored.ErrCorrupt, "a coordinated group has an invalid quota account: charge %d, expiry kind %d", a.charge, a.expiry)
	}
	return a
}

func (s *state) decodeSubscriptions(r *stored.Reader, name string) {
	var before groupKey
	for range r.Count(math.MaxUint32, subscriptionSizeMin) {
		var stream, topic, id uint32
		var owner schema.Actor
		if s.level < schema.Level3 {
			key := r.Uint64()
			stream, topic, id = uint32(key>>44), uint32(key>>32)%topicsMaxLevel2, uint32(key)
		} else {
			stream, topic, id, owner = r.Uint32(), r.Uint32(), r.Uint32(), schema.Actor{User: r.Uint32(), Born: r.Uint64()}
		}
		g, ok := cow.Get(s.groups.records, keyOfTopic(stream, topic).group(id))
		if !ok || g.Topic != topic || g.Name != name || g.key() <= before {
			r.Fail(stored.ErrCorrupt, "coordinated group %q names consumer group %d of topic %d of stream %d, which is missing, has another name or is out of order", name, id, topic, stream)
			return
		}
		partitions := uint32(PartitionsMax)
		if s.level < schema.Level3 {
			partitions = s.catalog.TopicOfGroup(g).Partitions
		}
		k := &Subscription{Origin(r.Uint8()), r.Uint64(), readSubscribers(r), readCommittedOffsets(r, partitions), owner, false}
		if k.Origin > OriginCoordinator || k.Origin == OriginExisting && len(k.Offsets) > 0 {
			r.Fail(stored.ErrCorrupt, "coordinated group %q has %d offsets with origin %d: the origin is unknown or allows no offsets", name, len(k.Offsets), k.Origin)
		}
		s.groups.setSubscription(g, k)
		before = g.key()
	}
}

// appendRebalance appends
//
//	size  field
//	   4  generation
//	   4  members     how many there are
//	   4  user        of the oldest member
//	   8  born        of that user
//	 4+n  state       the coordinator's state
func appendRebalance(b []byte, k *Rebalance) []byte {
	b = le.AppendUint32(le.AppendUint32(b, k.Generation), k.Members)
	b = le.AppendUint64(le.AppendUint32(b, k.By.User), k.By.Born)
	return append(le.AppendUint32(b, uint32(len(k.CoordinatorState))), k.CoordinatorState...)
}

func readRebalance(r *stored.Reader) Rebalance {
	return Rebalance{r.Uint32(), r.Uint32(), schema.Actor{User: r.Uint32(), Born: r.Uint64()}, slices.Clone(r.Bytes(uint64(r.Count(CoordinatorStateMax, 1))))}
}

// appendSubscribers appends
//
//	size  field
//	   4  members       count; each:
//	 1+n    client
//	 1+n    address
//	   4    partitions  count; each u32
func appendSubscribers(b []byte, members []Subscriber) []byte {
	return stored.AppendList(b, members, func(b []byte, m Subscriber) []byte {
		return stored.AppendList(stored.AppendName(stored.AppendName(b, m.Client), m.Address), m.Partitions, le.AppendUint32)
	})
}

func readSubscribers(r *stored.Reader) []Subscriber {
	return stored.ReadList(r, SubscribersMax, subscriberSizeMin, func() Subscriber {
		return Subscriber{r.Name(0, NameMax), r.Name(0, NameMax), readNumbers(r, PartitionsMax)}
	})
}

func readCommittedOffsets(r *stored.Reader, partitions uint32) []schema.CommittedOffset {
	list := stored.ReadList(r, uint64(partitions), stored.CommittedOffsetSizeMin, func() schema.CommittedOffset { return stored.ReadCommittedOffset(r) })
	for i, o := range list {
		if o.Partition >= partitions || i > 0 && o.Partition <= list[i-1].Partition {
			r.Fail(stored.ErrCorrupt, "offset of partition %d of %d is out of range or out of order", o.Partition, partitions)
		}
	}
	return list
}

// coordinatedSize is the number of bytes that appendCoordinatedGroups and appendGroupShares add, except for the
// subscriptions, which count towards their consumer groups.
func (s *state) coordinatedSize() int {
	if s.version() == stateVersion {
		return 0
	}
	return 4 + cow.TotalSize(&s.coordinated.records) + listSectionSize(s.coordinated.quota.sharesSize)
}

func (k *CoordinatedGroup) size() int {
	return coordinatedSizeMin + len(k.Name) + len(k.CoordinatorState)
}

func (k *Subscription) size() int {
	if k == nil {
		return 0
	}
	n := subscriptionSizeMin
	if k.Copied {
		n += groupKeySize
	}
	for _, m := range k.Members {
		n += subscriberSizeMin + len(m.Client) + len(m.Address) + 4*len(m.Partitions)
	}
	for _, o := range k.Offsets {
		n += stored.CommittedOffsetSizeMin + len(o.Text)
	}
	return n
}
