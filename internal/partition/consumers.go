package partition

import (
	"cmp"
	"slices"

	"galgo"
)

// storedOffset is the offset of the last message that a consumer has processed.
type storedOffset struct {
	kind   galgo.ConsumerKind
	key    uint32
	offset uint64
	stored uint64 // time of the last store, in µs; 0 before OpRaise
	payer  uint64 // see StoreOffset
}

// consumers holds the stored offsets, sorted by kind and key, so that checkpoints of
// all replicas have them in the same order.
type consumers struct {
	sorted   []storedOffset
	limit    int
	charges  offsetCharges
	replaced map[consumerKey]replacedOffset // of those whose last write was an auto-commit
}

func newConsumers(sorted []storedOffset, limit int) consumers {
	c := consumers{sorted: sorted, limit: limit}
	for _, s := range sorted {
		c.charges.add(s.payer)
	}
	return c
}

func compareConsumer(s storedOffset, want storedOffset) int {
	if c := cmp.Compare(s.kind, want.kind); c != 0 {
		return c
	}
	return cmp.Compare(s.key, want.key)
}

func (c *consumers) find(kind galgo.ConsumerKind, key uint32) (int, bool) {
	return slices.BinarySearchFunc(c.sorted, storedOffset{kind: kind, key: key}, compareConsumer)
}

// ungrouped counts the offsets of all kinds but groups.
func (c *consumers) ungrouped() int {
	from, _ := c.find(galgo.ConsumerGroup, 0)
	to, _ := c.find(galgo.ConsumerGroup+1, 0)
	return len(c.sorted) - (to - from)
}

func (c *consumers) get(kind galgo.ConsumerKind, key uint32) (uint64, bool) {
	i, ok := c.find(kind, key)
	if !ok {
		return 0, false
	}
	return c.sorted[i].offset, true
}

// store sets an offset. It returns false if the consumer is new and the table is full. now is in
// µs.
func (c *consumers) store(s StoreOffset, now uint64) bool {
	i, ok := c.find(s.Kind, s.Key)
	if ok {
		if !s.Monotone || s.Offset > c.sorted[i].offset {
			c.sorted[i].offset = s.Offset
		}
		c.sorted[i].stored = now
		return true
	}
	if len(c.sorted) >= c.limit {
		return false
	}
	c.sorted = slices.Insert(c.sorted, i, storedOffset{s.Kind, s.Key, s.Offset, now, s.Payer})
	c.charges.add(s.Payer)
	return true
}

// remove deletes an offset. It returns false if the consumer has none.
func (c *consumers) remove(kind galgo.ConsumerKind, key uint32) bool {
	i, ok := c.find(kind, key)
	if ok {
		delete(c.replaced, consumerKey{kind, key})
		c.charges.remove(c.sorted[i].payer)
		c.sorted = slices.Delete(c.sorted, i, i+1)
	}
	return ok
}

// ReadOffset returns what the partition knows of a consumer.
func (m *Machine) ReadOffset(kind galgo.ConsumerKind, key uint32) OffsetReply {
	r := OffsetReply{Missed: m.missed(kind, key)}
	r.Stored, r.Found = m.consumers.get(kind, key)
	r.Current, _ = m.CurrentOffset()
	return r
}

func (c *consumers) clear() { *c = newConsumers(nil, c.limit) }
