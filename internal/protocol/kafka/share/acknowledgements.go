package share

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/partition/queue"
)

// Batch acknowledges consecutive offsets, with one type for all or one for each.
type Batch = kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch

// actions is indexed by the type of an acknowledgement. The first is Kafka's gap.
var actions = [...]queue.Action{queue.Vanish, queue.Accept, queue.Release, queue.Reject, queue.Renew}

// Lease is what the acknowledgements of a session in one partition refer to.
type Lease struct {
	Holder uint64
	Base   uint64 // Kafka's offset for the queue's offset 0
	// Renewal is the time in ms that a renewal gives; 0 if the request has not announced renewals.
	Renewal uint64
}

// Steps converts acknowledgements to valid steps, or refuses them all.
func (l Lease) Steps(batches []Batch) (steps []queue.Step, _ *kerr.Error) {
	last, total := int64(-1), uint64(0)
	for _, b := range batches {
		count, types := uint64(b.LastOffset-b.FirstOffset)+1, uint64(len(b.AcknowledgeTypes))
		if b.FirstOffset <= last || b.LastOffset < b.FirstOffset || types != 1 && types != count {
			return nil, kerr.InvalidRequest
		}
		if last, total = b.LastOffset, total+count; total > queue.LeasedMax || uint64(b.FirstOffset) < l.Base {
			return nil, kerr.InvalidRecordState
		}
		from, each := uint64(b.FirstOffset)-l.Base, count/types
		for _, kind := range b.AcknowledgeTypes {
			if kind < 0 || int(kind) >= len(actions) || actions[kind] == queue.Renew && l.Renewal == 0 {
				return nil, kerr.InvalidRequest
			}
			steps, from = l.appendStep(steps, actions[kind], from, from+each), from+each
		}
	}
	return steps, nil
}

func (l Lease) appendStep(steps []queue.Step, action queue.Action, from, to uint64) []queue.Step {
	if n := len(steps); n > 0 && steps[n-1].Action == action && steps[n-1].To == from {
		steps[n-1].To = to
		return steps
	}
	step := queue.Step{Action: action, Holder: l.Holder, From: from, To: to}
	if action == queue.Renew {
		step.Time = l.Renewal
	}
	return append(steps, step)
}
