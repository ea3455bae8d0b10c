package segment

import (
	"errors"
	"fmt"

	"galgo/internal/message/batch"
)

// Received is the result of a plan that another node has read. Its batches are not verified yet.
type Received struct {
	Batches     []byte
	Count       uint32 // see Reply
	First, Last uint64
	Selected    uint32 // see Plan.Selected
	Earliest    uint64 // see Plan.First
	Pending     bool   // the read has ended with a *Pending
	Times       TimeRange
}

// errReceived marks batches that the node which read them had verified, and that are invalid here.
var errReceived = errors.New("the batches that another node has read are invalid")

// Receive makes the plan return what another node has read. The caller sets the exported fields afterwards.
func (p *Plan) Receive(group uint64, r Received) {
	p.Reset()
	p.cfg, p.received, p.count, p.First = &Config{Group: group}, &r, r.Selected, r.Earliest
	p.Times = r.Times
}

// readReceived verifies the received batches, and adds them to the reply.
func (p *Plan) readReceived(r *Reply) error {
	if p.received.Pending {
		return new(Pending)
	}
	for rest := p.received.Batches; len(rest) > 0; {
		b, after, err := batch.Split(rest)
		if err == nil {
			err = b.ValidateStored()
		}
		if err != nil {
			return &CorruptionError{Kind: errReceived, Group: p.cfg.Group, File: Dir(p.cfg.Group), Reason: fmt.Sprintf("from offset %d: %v", p.received.First, err)}
		}
		r.append(b)
		rest = after
	}
	r.Count, r.First, r.Last = p.received.Count, p.received.First, p.received.Last
	return nil
}
