package partition

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"galgo"
)

// From level 5 on, each offset of a single consumer or an external group is charged to the user who adds it, and a user may
// have half of the room that the others leave. Consumer groups are limited by the metadata instead.
const (
	// OffsetsUncharged is the number of offsets that a partition stores before it charges any. Few partitions have more.
	OffsetsUncharged = 1024
	// expiryPercent is the usage of a quota from which abandoned offsets expire. The warning comes earlier.
	expiryPercent = 90
	// expiredMax bounds the offsets of one OpExpireOffsets.
	expiredMax = 4096

	expiredSize = 1 + 4
)

// OffsetQuota returns how many offsets a user may have, given its own and the free entries of the table.
func OffsetQuota(own, free int) int { return (own + free + 1) / 2 }

// offsetCharges counts the charged offsets.
type offsetCharges struct {
	byPayer map[uint64]int
	highest int
}

func (oc *offsetCharges) add(payer uint64) {
	if payer == 0 {
		return
	}
	if oc.byPayer == nil {
		oc.byPayer = map[uint64]int{}
	}
	oc.byPayer[payer]++
	oc.highest = max(oc.highest, oc.byPayer[payer])
}

func (oc *offsetCharges) remove(payer uint64) {
	if payer == 0 {
		return
	}
	if oc.byPayer[payer]--; oc.byPayer[payer] == 0 {
		delete(oc.byPayer, payer)
	}
	oc.highest = 0
	for _, n := range oc.byPayer {
		oc.highest = max(oc.highest, n)
	}
}

// usage returns the offsets of a payer and its quota. Uncharged offsets are limited only by the table.
func (c *consumers) usage(payer uint64) (used, quota int) {
	if payer == 0 {
		return len(c.sorted), c.limit
	}
	used = c.charges.byPayer[payer]
	return used, OffsetQuota(used, c.limit-len(c.sorted))
}

func (c *consumers) isNearQuota(payer uint64) bool {
	used, quota := c.usage(payer)
	return used*100 >= quota*expiryPercent
}

// Payer returns StoreOffset.Payer for the request in a cluster at level 5.
func (r *OffsetRequest) Payer(m *Machine) uint64 {
	if r.Kind == galgo.ConsumerGroup || len(m.consumers.sorted) < OffsetsUncharged {
		return 0
	}
	return r.Born
}

// ExpireOffsets is the body of OpExpireOffsets, which needs feature level 5.
//
//	off  size  field
//	  0     8  until      µs; an offset that was stored later stays
//	  8   5*n  consumers  1 to 4096, ascending; each: kind u8, key u32
type ExpireOffsets struct {
	until     uint64
	consumers []storedOffset
}

// ExpiredOffsets returns the oldest abandoned offsets of the users who are near their quota.
func ExpiredOffsets(m *Machine, r *Retention) (x ExpireOffsets) {
	c := &m.consumers
	if len(c.sorted) <= OffsetsUncharged || !m.raised() || r.Now < offsetExpiry {
		return x
	}
	x.until = r.Now - offsetExpiry
	for _, s := range c.sorted {
		if s.kind != galgo.ConsumerGroup && s.stored <= x.until && c.isNearQuota(s.payer) && m.abandoned(s, r) {
			x.consumers = append(x.consumers, s)
		}
	}
	slices.SortStableFunc(x.consumers, func(a, b storedOffset) int { return cmp.Compare(a.stored, b.stored) })
	x.consumers = x.consumers[:min(x.Len(), expiredMax)]
	slices.SortFunc(x.consumers, compareConsumer)
	return x
}

// Len returns the number of consumers.
func (x ExpireOffsets) Len() int { return len(x.consumers) }

// Append encodes the operation as the body of a log entry, and appends it to b.
func (x ExpireOffsets) Append(b []byte) []byte {
	b = binary.LittleEndian.AppendUint64(b, x.until)
	for _, s := range x.consumers {
		b = binary.LittleEndian.AppendUint32(append(b, byte(s.kind)), s.key)
	}
	return b
}

func decodeExpireOffsets(b []byte) (x ExpireOffsets, _ error) {
	if n := len(b) - 8; n <= 0 || n%expiredSize != 0 || n > expiredMax*expiredSize {
		return x, fmt.Errorf("partition: expire offsets body has %d bytes, want 8, and %d for each of 1 to %d consumers", len(b), expiredSize, expiredMax)
	}
	x.until = binary.LittleEndian.Uint64(b)
	for entry := range slices.Chunk(b[8:], expiredSize) {
		s := storedOffset{kind: galgo.ConsumerKind(entry[0]), key: binary.LittleEndian.Uint32(entry[1:])}
		if checkKind(s.kind) != nil || x.Len() > 0 && compareConsumer(x.consumers[x.Len()-1], s) >= 0 {
			return x, fmt.Errorf("partition: expire offsets body: consumer %d has an unknown kind, or is out of order", x.Len())
		}
		x.consumers = append(x.consumers, s)
	}
	return x, nil
}

func (c *consumers) expire(x ExpireOffsets) {
	*c = newConsumers(slices.DeleteFunc(c.sorted, func(s storedOffset) bool {
		_, listed := slices.BinarySearchFunc(x.consumers, s, compareConsumer)
		return listed && s.stored <= x.until
	}), c.limit)
}

func (c *Checkpoint) hasPayers() bool {
	return slices.ContainsFunc(c.consumers, func(s storedOffset) bool { return s.payer != 0 })
}

func (c *Checkpoint) appendPayers(b []byte) []byte {
	for _, s := range c.consumers {
		b = binary.LittleEndian.AppendUint64(b, s.payer)
	}
	return b
}

func (d *decoder) payers(c *Checkpoint) {
	for i := range c.consumers {
		c.consumers[i].payer = d.uint64()
	}
}
