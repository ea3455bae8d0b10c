package cli

import (
	"context"
	"crypto/rand"
	"fmt"
	"math"
	"time"

	"galgo"
	"galgo/internal/partition"
)

// importedPartition is a target partition of an import, and its pending batch.
type importedPartition struct {
	partitionRef
	stored storedMessages // its messages when this run began
	next   uint64         // the offset of the next batch, unless another producer sends
	begun  bool           // it has messages of this input

	batch            []galgo.Message
	first            inputMessage // of the batch
	bytes            int
	earliest, latest uint64 // origin times
	hashedFor        uint32 // the topic's number of partitions if the batch may hide a key, or else 0
}

// complete fills in the id and the origin timestamp of a message if its input line has none.
func (m *inputMessage) complete() {
	if !m.HasID {
		rand.Read(m.ID[:]) // never fails
	}
	if !m.HasTime {
		m.Timestamp = uint64(time.Now().UnixMicro())
	}
}

// fits reports whether a message fits into the batch, whose timestamp deltas have 32 bits.
func (p *importedPartition) fits(m galgo.Message) bool {
	return len(p.batch) < sendBatchMessages && p.bytes+sizeInBatch(m) <= sendBatchBytes &&
		max(p.latest, m.Timestamp)-min(p.earliest, m.Timestamp) <= math.MaxUint32
}

func (p *importedPartition) hold(m inputMessage) {
	if len(p.batch) == 0 {
		p.first, p.earliest, p.latest = m, m.Timestamp, m.Timestamp
	}
	p.batch, p.bytes = append(p.batch, m.Message), p.bytes+sizeInBatch(m.Message)
	p.earliest, p.latest = min(p.earliest, m.Timestamp), max(p.latest, m.Timestamp)
}

// send sends the batch and waits for the acknowledgement, so a partition never has a later batch
// without an earlier one.
func (p *importedPartition) send(ctx context.Context, count func(messages int)) error {
	if len(p.batch) == 0 {
		return nil
	}
	placement, err := p.client.CopyHiddenKeys(ctx, p.stream, p.topic, p.partition, p.hashedFor, p.batch)
	if err != nil && p.isGone(ctx, err) {
		return withHint(fmt.Errorf("partition %d was deleted during the import, with the messages that it had got", p.partition), hintNewTopic)
	}
	if err != nil {
		return fmt.Errorf("messages from line %d on: %w", p.first.number, p.explainHiddenKeys(explainLargeBatch(err, p.bytes)))
	}
	count(len(p.batch))
	if err := p.checkBaseOffset(ctx, placement.BaseOffset); err != nil {
		return err
	}
	p.next, p.begun = placement.BaseOffset+uint64(len(p.batch)), true
	p.batch, p.first, p.bytes, p.hashedFor = nil, inputMessage{}, 0, 0
	return nil
}

// isGone reports whether a send has failed because the topic no longer has the partition.
func (p *importedPartition) isGone(ctx context.Context, err error) bool {
	code, _ := galgo.CodeOf(err)
	if code != galgo.CodeResourceNotFound && code != galgo.CodePartitionNotFound {
		return false
	}
	t, err := p.client.FindTopicIn(ctx, p.stream, p.topic)
	return err == nil && p.partition >= t.Partitions
}

// checkBaseOffset checks the messages between the previous batch and this one, which was stored at
// offset base. Other producers may have written in between, but a copy of this batch means that
// another import is running. A gap that covers the end of the previous batch means that this was lost.
func (p *importedPartition) checkBaseOffset(ctx context.Context, base uint64) error {
	if base < p.next {
		return withHint(fmt.Errorf("partition %d was purged during the import, or has lost messages that were only in memory", p.partition), hintNewTopic)
	}
	if p.begun && base-p.next >= partition.GapMin {
		switch last, err := p.find(ctx, galgo.FromOffset(p.next-1)); {
		case err != nil:
			return withHint(fmt.Errorf("cannot determine whether partition %d has lost messages before offset %d: %w", p.partition, base, err), hintNewTopic)
		case last.Offset >= p.next+partition.GapMin:
			return withHint(fmt.Errorf("partition %d has lost messages during the import: it has none from offset %d to %d", p.partition, p.next-1, last.Offset-1), hintNewTopic)
		}
	}
	if !p.first.identified() {
		return nil
	}
	between := storedMessages{partitionRef: p.partitionRef, next: p.next, end: base, shared: true, ignoresGaps: true}
	twice, err := between.pass(ctx, p.first)
	if twice {
		return withHint(fmt.Errorf("partition %d has the message of line %d twice, at offsets %d and %d: another import of this input has sent it meanwhile",
			p.partition, p.first.number, between.next-1, base), hintNewTopic)
	}
	return err
}
