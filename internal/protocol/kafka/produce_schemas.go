package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/broker"
)

// screenSchemas has the conversion compare the ids and keys of the records with what their topic demands, while it has them
// decompressed anyway.
func (p *parsedBatch) screenSchemas() {
	p.screen = p.of.conn.ScreenOf(p.batch.To, p.produced.MayNeedSchemas)
	if p.screen != nil {
		p.produced.Screen = p.screen
	}
}

// checkSchemas gives a converted batch its verdict. It returns false if the window has filled meanwhile. The batch then keeps
// only its verdict, and takes turns with the others of its request.
func (p *parsedBatch) checkSchemas() bool {
	switch b := &p.batch; {
	case p.verdict != broker.Verdict{}:
		b.Verdict = p.verdict
	case !p.produced.HasUnknown:
		b.Verdict = p.screen.Passed()
	default:
		p.leaveWindow() // The other producers of the partition must not wait for this check.
		p.of.conn.CheckSchemas(p.of.beginWait(), p.of.session, b)
		if p.verdict = b.Verdict; !p.enterWindow(0) {
			p.of.server.broker.Memory().Release(p.charge)
			b.Records = nil
			return false
		}
	}
	return true
}

func (d *delivery) refuseMismatch(code galgo.Code) {
	m := d.verdict.MismatchOf(code)
	d.refuse(kerr.InvalidRecord, m.Error())
	d.response.ErrorRecords = []kmsg.ProduceResponseTopicPartitionErrorRecord{{RelativeOffset: int32(m.Record), ErrorMessage: &m.Reason}}
	d.of.outcome = code
}
