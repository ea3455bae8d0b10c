package partition

import (
	"encoding/binary"
	"fmt"
	"slices"

	"galgo"
)

// A partition cannot see the level of the cluster. OpRaise tells it, in its own log, that every replica has the rules
// of level 3: stored offsets have a time, producers are retired and not forgotten, and checkpoints have version 3.
// The primary proposes it only where that makes a difference.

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

// storeTime is the time that an offset gets which an operation stores.
func (m *Machine) storeTime(e *Entry) uint64 {
	if !m.raised() {
		return 0
	}
	return e.Timestamp
}

// ProducersNeedRaise reports whether OpRaise has to go before the next send, as that might push a producer out
// of the table.
func (m *Machine) ProducersNeedRaise() bool {
	return !m.frontier.raised && len(m.producers.byClient)+len(m.frontier.inFlight) >= max(m.producers.limit/4, 1)
}

// ConsumersNeedRaise reports whether there are offsets that would never expire without OpRaise.
func (m *Machine) ConsumersNeedRaise() bool {
	return !m.frontier.raised && slices.ContainsFunc(m.consumers.sorted, func(s storedOffset) bool { return s.kind == galgo.ConsumerSingle })
}

// retiredState has the retired producers in a checkpoint: the clients, then the guests.
type retiredState [2][]producerState

func (r *retiredProducers) export() *retiredState {
	if r == nil {
		return nil
	}
	return &retiredState{r.clients.export(), r.sessionless.export()}
}

func (s *retiredState) load() *retiredProducers {
	if s == nil {
		return nil
	}
	r := newRetiredProducers()
	r.clients.load(s[0])
	r.sessionless.load(s[1])
	return r
}

// raisedSize is the length of what appendRaised appends.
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

// appendRaised appends what only version 3 has.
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

// raised reads what appendRaised has appended.
func (d *decoder) raised(c *Checkpoint) {
	c.deleted, c.retired = d.uint64(), new(retiredState)
	for i := range c.consumers {
		c.consumers[i].stored = d.uint64()
	}
	for i, most := range [...]uint32{RetiredMax, retiredSessionlessMax} {
		if !d.fits(1, 4) {
			return
		}
		n := binary.LittleEndian.Uint32(d.take(4))
		if n > most || !d.fits(n, producerStateSize) {
			d.bad = true
			return
		}
		for range n {
			p := d.producer()
			p.retiredAt = d.uint64()
			c.retired[i] = append(c.retired[i], p)
		}
	}
}

func (d *decoder) uint64() uint64 {
	if !d.fits(1, 8) {
		return 0
	}
	return binary.LittleEndian.Uint64(d.take(8))
}

// validateRetired refuses retired producers that no machine has. seen has the clients of the other table.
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
				return fmt.Errorf("retired producer %v is in the wrong table, or has %d numbers", p.client, len(p.ring))
			}
		}
	}
	return nil
}
