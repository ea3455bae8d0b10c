package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/broker"
)

// screenSchemas has the conversion compare the ids of the records with those that their topic knows, while it has them
// decompressed anyway.
func (p *parsedBatch) screenSchemas() {
	if !p.produced.MayNeedSchemas {
		return
	}
	if rules := p.of.conn.SchemaRules(p.batch.To); rules != nil {
		p.produced.Screen = rules
	}
}

// checkSchemas gives a converted batch its verdict. If it returns false, the batch is refused and holds nothing.
func (p *parsedBatch) checkSchemas(b *broker.Batch) bool {
	if !p.produced.HasUnknown {
		b.Verdict = broker.Passed()
		return true
	}
	p.leaveWindow() // The other producers of the partition must not wait for this check.
	p.of.conn.CheckSchemas(p.of.untilDeadline(), p.of.session, b)
	p.verdict = b.Verdict
	if p.enterWindow(p.of.server.broker.ReplyTimeout()) {
		return true
	}
	p.of.server.broker.Memory().Release(p.charge)
	p.refuseRecords(errNoCapacity)
	return false
}

func (d *delivery) refuseMismatch() {
	m := d.verdict.Mismatch
	d.refuse(kerr.InvalidRecord, m.Error())
	d.response.ErrorRecords = []kmsg.ProduceResponseTopicPartitionErrorRecord{{RelativeOffset: int32(m.Record), ErrorMessage: &m.Reason}}
	d.of.outcome = galgo.CodeSchemaMismatch
}
