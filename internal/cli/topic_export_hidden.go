package cli

import (
	"context"
	"fmt"

	"galgo"
	"galgo/internal/broker/fetch"
)

// Iggy's SDKs hash a key and do not send it. An ordered queue keeps the order of such messages only if their topic knows of them,
// and each is in the partition of its key. So an export names them, and an import names them in its sends.

const (
	withoutOrder = "order"
	hintNoOrder  = "if no ordered queue will run them, give --without " + withoutOrder
)

func (x *exporter) planHiddenKeys(ctx context.Context, hash galgo.KeyHash) error {
	possible, movedAt, err := x.topic.client.Admin().HiddenKeys(ctx, x.topic.stream, x.topic.topic)
	if isHidden(err) { // A server without the call keeps no such note. The topics that the SDKs create have their hash.
		possible, err = hash == galgo.KeyHashIggy, nil
	}
	x.plan.HiddenKeys = possible
	if err != nil || movedAt == 0 {
		return err
	}
	x.plan.MovedBelow, err = askEach(ctx, x.plan.Partitions, func(ctx context.Context, r offsetRange) (uint64, error) {
		placed, err := x.topic.withPartition(r.Partition).find(ctx, galgo.FromTimestamp(movedAt))
		return placed.Offset, err
	})
	return err
}

func (m *importer) mayHideKey(message *inputMessage) bool {
	return m.hiding != nil && message.HasID && fetch.MayHideKey(message.Key, message.ID)
}

// checkHiddenKey refuses a partition that may not be the one of a message's hidden key.
func (m *importer) checkHiddenKey(message *inputMessage, partition uint32) error {
	if !m.mayHideKey(message) {
		return nil
	}
	const hides = "an SDK of Iggy may have hashed its key and not sent it"
	has, exported, moved := uint32(len(m.partitions)), uint32(len(m.hiding.Partitions)), m.hiding.MovedBelow
	switch hashedFor, isCopy := m.deadLetterHashedFor(message); {
	case isCopy && hashedFor%has != 0:
		return fmt.Errorf("line %d: %s, and this dead letter was placed for %d partitions; import with --by-key into a topic with one partition, or, %s", message.number, hides, hashedFor, hintNoOrder)
	case !isCopy && int(message.Partition) < len(moved) && message.Offset < moved[message.Partition]:
		return fmt.Errorf("line %d: %s, and the exported topic has got another number of partitions since, so that key may be in two of them; %s", message.number, hides, hintNoOrder)
	case exported%has != 0 || partition != message.Partition%has:
		return fmt.Errorf("line %d: %s, so it cannot move from partition %d of %d to %d of %d; import into as many partitions, or with --by-key into a number that divides it, or, %s",
			message.number, hides, message.Partition, exported, partition, has, hintNoOrder)
	}
	return nil
}

// deadLetterHashedFor returns fetch.HeaderHashedFor, if the message is the copy of a dead letter.
func (m *importer) deadLetterHashedFor(message *inputMessage) (partitions uint32, isCopy bool) {
	var r galgo.Record
	m.meaning.decoder.Decode(message.Message, &r)
	var count []byte
	for _, h := range r.Headers {
		switch h.Name {
		case fetch.HeaderCopiedFrom:
			isCopy = true
		case fetch.HeaderHashedFor:
			count = h.Value
		}
	}
	return fetch.HashedFor(count), isCopy
}

func (p *importedPartition) explainHiddenKeys(err error) error {
	code, _ := galgo.CodeOf(err)
	if p.hashedFor == 0 || code != galgo.CodeKeyMisplaced {
		return err
	}
	return withHint(err, "If their order does not matter, --resume --without "+withoutOrder+" completes the import.")
}
