package iggy

import (
	"math"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/groups"
	"galgo/internal/partition"
	"galgo/internal/protocol/iggy/wire"
)

// In protocol 0.12 a write names the incarnation of its partition, and the partition recognises its retries.

// expected returns the position that a request must have. The protocol has no unchecked requests, so an incarnation of 0
// becomes one that no partition has.
func expected(incarnation, ownerGeneration uint64) groups.Position {
	if incarnation == 0 {
		incarnation = math.MaxUint64
	}
	return groups.Position{Incarnation: incarnation, OwnerEpoch: ownerGeneration}
}

// serveChecked is serveWrite for protocol 0.12.
func (c *conn012) serveChecked(r *request) {
	var code galgo.Code
	if r.Operation == wire.OperationSendMessages {
		code = c.sendChecked(r)
	} else {
		code = c.writeOffsetChecked(r)
	}
	if code != galgo.CodeOK {
		c.refuse(r, code)
	}
}

// sendChecked is send for protocol 0.12.
func (c *conn012) sendChecked(r *request) galgo.Code {
	m, err := wire.DecodeSendMessagesRequest(r.body)
	if err != nil {
		return galgo.CodeInvalidCommand
	}
	topic, code := c.Destination(r.session, m.Stream, m.Topic, m.Partitioning)
	if code != galgo.CodeOK {
		return code
	}
	producer, err := m.Batch.TakeProducer()
	if err == nil {
		err = m.CheckBatch()
	}
	switch named := m.Partitioning.Kind == galgo.PartitioningPartition; {
	case err != nil:
		return codeOf(err, galgo.CodeInvalidFormat)
	case !named && producer.Present:
		return galgo.CodeProducerPartitionRequired
	case !named: // A retry could go to another partition, which would not recognise it.
		return galgo.CodeInvalidCommand
	}
	to, code := topic.Choose(m.Partitioning)
	sender, number := r.session, r.Request
	if code == galgo.CodeOK && producer.Present {
		sender, number, code = r.session.AsProducer(producer, m.MessagesCount)
	}
	switch {
	case code != galgo.CodeOK:
		return code
	case r.Context.Incarnation != to.Incarnation():
		return galgo.CodeHistoryUnavailable
	case c.redirects(to.Group()):
		return galgo.CodeNotPrimary
	}
	b := broker.Batch{To: to, Records: m.Batch, Number: number, Idempotent: true, Keys: c.keyOrigin(m.Partitioning)}
	topic.CheckSchemas(c.Conn, sender, &b)
	w := c.sends.begin(r, to, fingerprint{})
	w.lend(r, &b)
	c.Send(sender, b, w.sentChecked)
	return galgo.CodeOK
}

func (w *write) sentChecked(r partition.SendReply) {
	switch r.Code {
	case galgo.CodeRequestAlreadyApplied: // Clients would take that code for a success.
		r.Code = galgo.CodeRequestTooOld
	case partition.CodeGap:
		r.Code = galgo.CodeProducerSequenceOutOfOrder
	case partition.CodeFenced:
		r.Code = galgo.CodeProducerEpochFenced
	}
	w.sent(r)
}

// writeOffsetChecked stores or deletes an offset in protocol 0.12.
func (c *conn012) writeOffsetChecked(r *request) galgo.Code {
	// Both requests begin like a read of the offset.
	m, err := wire.DecodeGetOffsetRequest(r.body)
	var store wire.StoreOffsetRequest
	if r.Operation == wire.OperationStoreConsumerOffset {
		store, err = wire.DecodeStoreOffsetRequest(r.body)
	}
	if err != nil || !m.Partition.Present && m.Consumer.Kind == galgo.ConsumerGroup {
		return galgo.CodeInvalidCommand
	}
	m.Partition.Present = true
	target, code := c.Consumer().OffsetTarget(r.session.Caller(r.Request), m.Consumer, m.Stream, m.Topic, m.Partition)
	if code == galgo.CodeOK {
		code = target.Expect(c.View(), expected(r.Context.Incarnation, r.Context.OwnerGeneration))
	}
	switch {
	case code != galgo.CodeOK:
		return code
	case c.redirects(target.Partition.Group):
		return galgo.CodeNotPrimary
	}
	w := c.sends.begin(r, broker.RefOf(target.Partition), fingerprint{})
	if r.Operation == wire.OperationStoreConsumerOffset {
		c.Consumer().StoreOffset(&target, store.Offset, w.storedChecked)
	} else {
		c.Consumer().DeleteOffset(&target, w.storedChecked)
	}
	return galgo.CodeOK
}

func (w *write) storedChecked(r partition.OffsetReply) {
	switch r.Code {
	case galgo.CodeRequestAlreadyApplied:
		r.Code = galgo.CodeRequestTooOld
	case galgo.CodeResourceNotFound: // Another member has fenced this one.
		r.Code = galgo.CodeConsumerGroupPartitionNotOwned
	}
	w.stored(r)
}
