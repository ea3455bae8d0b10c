package partition

import (
	"encoding/binary"
	"slices"
)

// From level 5 on, each offset is charged to the user who adds it, so that no user takes the last room of a partition.
// No offset is deleted to make room, because its consumer would skip messages or read them again without an error.
const (
	// OffsetsUncharged is the number of offsets that a partition stores before it charges any. Few partitions have more.
	OffsetsUncharged = 1024
	// offsetsReserve is the room that a user must leave to others. It is small, because one program may need most of the table.
	offsetsReserve = 4096
)

// OffsetQuota returns how many offsets a user may have, given its own and the free entries of the table.
// Within the reserve, each user gets half of what the others leave.
func OffsetQuota(own, free int) int { return max(own+free-offsetsReserve, (own+free+1)/2) }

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

// Payer returns StoreOffset.Payer for the request in a cluster at level 5.
func (h *WriteHeader) Payer(m *Machine) uint64 {
	if len(m.consumers.sorted) < OffsetsUncharged {
		return 0
	}
	return h.Born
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
		c.consumers[i].payer = d.Uint64("payer")
	}
}
