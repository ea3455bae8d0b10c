package partition

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"galgo"
)

// A partition cannot read the cluster's feature level, which is in the metadata, so an op of its own log switches its rules.
// From OpRaise on, stored offsets have a timestamp, evicted producers are retired instead of forgotten, batches may be
// compressed or compacted, and checkpoints have at least version 3. A primary proposes it before any other op. The rules
// without it remain for the logs and checkpoints of earlier releases.

func (m *Machine) raised() bool { return m.producers.retired != nil }

func (m *Machine) applyRaise(e *Entry) Result {
	if m.raised() {
		return Result{}
	}
	m.producers.retired = newRetiredProducers()
	for i := range m.consumers.sorted {
		m.consumers.sorted[i].stored = e.Timestamp
	}
	return Result{}
}

// storeTime returns the timestamp for an offset that e stores.
func (m *Machine) storeTime(e *Entry) uint64 {
	if !m.raised() {
		return 0
	}
	return e.Timestamp
}

// Raised reports whether OpRaise is applied or in the replicated log.
func (f *Frontier) Raised() bool { return f.raised }

// ConsumersNeedRaise reports whether any stored offset would never expire without OpRaise.
func (m *Machine) ConsumersNeedRaise(r *Retention) bool {
	return !m.frontier.raised && slices.ContainsFunc(m.consumers.sorted, r.expires)
}

// retiredState holds the two tables of retired producers in a checkpoint. The second has the
// sessionless ones, and the first has the shared sessions among the others.
type retiredState [2][]producerState

func (r *retiredProducers) export() *retiredState {
	if r == nil {
		return nil
	}
	first := append(r.clients.export(), r.sessions.export()...)
	slices.SortStableFunc(first, func(a, b producerState) int { return cmp.Compare(a.lastOp, b.lastOp) })
	return &retiredState{first, r.sessionless.export()}
}

func (s *retiredState) load() *retiredProducers {
	if s == nil {
		return nil
	}
	r := newRetiredProducers()
	for i := range s[0] {
		r.tableOf(s[0][i].client).load(s[0][i : i+1])
	}
	r.sessionless.load(s[1])
	return r
}

// raisedSize returns the number of bytes that appendRaised appends.
func (c *Checkpoint) raisedSize() int {
	n := deleteRecordsSize + 8*len(c.consumers)
	for _, table := range c.retired {
		n += 4
		for i := range table {
			n += producerStateSize + len(table[i].ring)*sentSize + 8
		}
	}
	return n
}

// appendRaised appends the sections that version 3 adds.
func (c *Checkpoint) appendRaised(b []byte) []byte {
	le := binary.LittleEndian
	b = le.AppendUint64(b, c.deleted)
	for _, s := range c.consumers {
		b = le.AppendUint64(b, s.stored)
	}
	for _, table := range c.retired {
		b = le.AppendUint32(b, uint32(len(table)))
		for i := range table {
			b = le.AppendUint64(table[i].append(b), table[i].retiredAt)
		}
	}
	return b
}

// raised decodes the sections that appendRaised has written.
func (d *decoder) raised(c *Checkpoint) {
	c.deleted, c.retired = d.Uint64("deleted"), new(retiredState)
	for i := range c.consumers {
		c.consumers[i].stored = d.Uint64("stored")
	}
	for i, most := range [...]uint32{2 * RetiredMax, retiredSessionlessMax} {
		n := d.Uint32("retired producers")
		d.FailIf("retired producers", n > most)
		if !d.fits(n, producerStateSize) {
			return
		}
		for range n {
			p := d.producer()
			p.retiredAt = d.Uint64("retired at")
			c.retired[i] = append(c.retired[i], p)
		}
	}
}

// validateRetired checks the tables of retired producers. seen holds the ids in the main table.
func (c *Checkpoint) validateRetired(seen map[galgo.ClientID]struct{}) error {
	if c.retired == nil {
		return nil
	}
	for i, table := range c.retired {
		if err := c.validateProducers(table, seen); err != nil {
			return err
		}
		for _, p := range table {
			if ProducerOf(p.client).Sessionless() != (i == 1) || len(p.ring) > retiredRing {
				return fmt.Errorf("retired producer %v is in the wrong table, or its %d request numbers are too many", p.client, len(p.ring))
			}
		}
	}
	return nil
}
