package partition

import "encoding/binary"

// ProducerState is the last batch of a SequencedProducer.
type ProducerState struct {
	ID           int64
	Epoch        int32
	LastSequence int32
}

// Producers lists the sequenced producers that have not been retired, the most recent first.
func Producers(m *Machine) (all []ProducerState) {
	for p := range m.producers.entries.fromNewest {
		if ProducerOf(p.client).Kind != SequencedProducer || p.ring.len() == 0 {
			continue
		}
		id, s := binary.LittleEndian.Uint64(p.client[8:])&^transactionalBit, Sequence(p.last().number)
		all = append(all, ProducerState{int64(id), int32(s.epoch()), int32((s.first() + uint64(s&SequenceCountMax) - 1) & firstMask)})
	}
	return all
}
