package partition

import (
	"cmp"
	"encoding/binary"
	"slices"

	"galgo"
)

// A purge deletes the stored offsets with the messages, so a consumer that comes back cannot see that it has lost any. From
// level 7 on, the partition therefore remembers how many each consumer had left unread, until that one writes an offset again.

// PurgedLog is the generation and the end offset that a partition had when it was purged.
type PurgedLog struct{ Generation, End uint64 }

// CountFrom returns how many offsets from the given one on the purge has deleted.
func (l *PurgedLog) CountFrom(offset uint64) uint64 { return l.End - min(l.End, offset) }

// Missed is what purges have taken from a consumer that has no offset.
type Missed struct {
	Known bool   // the consumer had an offset before a purge, and has written none since
	Count uint64 // of offsets that it had not processed
}

// purgedConsumer is a consumer whose offset a purge has deleted.
type purgedConsumer struct {
	consumerKey
	missed uint64
}

func comparePurged(a, b purgedConsumer) int {
	return cmp.Or(cmp.Compare(a.kind, b.kind), cmp.Compare(a.key, b.key))
}

// purgeRecord is zero until a purge that is recorded has deleted messages.
type purgeRecord struct {
	last      PurgedLog
	consumers []purgedConsumer // sorted; none of them has a stored offset
}

func (r purgeRecord) clone() purgeRecord { return purgeRecord{r.last, slices.Clone(r.consumers)} }

// add records a purge of messages. If there are too many consumers, it forgets those of the earlier purges.
func (r *purgeRecord) add(purged PurgedLog, offsets []storedOffset) {
	r.last = purged
	if len(r.consumers)+len(offsets) > ConsumersMax {
		r.consumers = nil
	}
	for i := range r.consumers {
		r.consumers[i].missed += purged.End
	}
	for _, s := range offsets {
		if s.kind != galgo.ConsumerExternal { // Those never poll.
			r.consumers = append(r.consumers, purgedConsumer{consumerKey{s.kind, s.key}, purged.End - min(purged.End, s.offset+1)})
		}
	}
	slices.SortFunc(r.consumers, comparePurged)
}

func (r *purgeRecord) find(kind galgo.ConsumerKind, key uint32) (int, bool) {
	return slices.BinarySearchFunc(r.consumers, purgedConsumer{consumerKey: consumerKey{kind, key}}, comparePurged)
}

func (r *purgeRecord) forget(kind galgo.ConsumerKind, key uint32) {
	i, found := r.find(kind, key)
	if found {
		r.consumers = slices.Delete(r.consumers, i, i+1)
	}
}

func (m *Machine) missed(kind galgo.ConsumerKind, key uint32) Missed {
	i, found := m.purges.find(kind, key)
	if !found {
		return Missed{}
	}
	return Missed{Known: true, Count: m.purges.consumers[i].missed}
}

// notePurge precedes the deletion of the messages and offsets.
func (m *Machine) notePurge(p Purge) {
	purged := PurgedLog{m.Generation(), m.Transactions.aborted.SkipBack(m.NextOffset())}
	if purged.End == 0 {
		return
	}
	m.stats.purged.Store(&purged)
	if p.Recorded {
		m.purges.add(purged, m.consumers.sorted)
	}
}

const purgedConsumerSize = 13

func (r *purgeRecord) size() int { return 20 + purgedConsumerSize*len(r.consumers) }

func (r *purgeRecord) append(b []byte) []byte {
	le := binary.LittleEndian
	b = le.AppendUint32(le.AppendUint64(le.AppendUint64(b, r.last.Generation), r.last.End), uint32(len(r.consumers)))
	for _, c := range r.consumers {
		b = le.AppendUint64(le.AppendUint32(append(b, byte(c.kind)), c.key), c.missed)
	}
	return b
}

// purges decodes what version 12 adds to a checkpoint.
func (d *decoder) purges(c *Checkpoint) {
	r := &c.purges
	r.last = PurgedLog{d.Uint64("purged generation"), d.Uint64("purged end")}
	n := d.Uint32("purged consumers")
	if r.last.End == 0 { // A checkpoint of a later version has these fields even without a purge.
		d.FailIf("purge", r.last.Generation > 0 || n > 0)
	} else {
		d.FailIf("purge", r.last.Generation >= c.Generation || n > ConsumersMax)
	}
	if !d.fits(n, purgedConsumerSize) {
		return
	}
	for i := range n {
		p := purgedConsumer{consumerKey{galgo.ConsumerKind(d.Uint8("kind")), d.Uint32("key")}, d.Uint64("missed")}
		_, hasOffset := slices.BinarySearchFunc(c.consumers, storedOffset{kind: p.kind, key: p.key}, compareConsumer)
		d.FailIf("purged consumer", checkKind(p.kind) != nil || hasOffset || i > 0 && comparePurged(r.consumers[i-1], p) >= 0)
		r.consumers = append(r.consumers, p)
	}
}
