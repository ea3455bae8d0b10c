package sim

import (
	"strconv"
	"time"
)

const partQueues part = 1 << 36

// queuePlan describes the queues of a run.
type queuePlan struct {
	workers     int    // 0: the run has no queues
	uncommitted bool   // the setting of all queues
	bytes       uint64 // engine.Options.QueueBytes
	scheduled   uint64 // one message in this many has a time of delivery
	distant     bool   // some of these times lie beyond the run
	crowd       int    // the workers that wait for the last message
	controls    bool   // the operator uses what needs schema.QueueControls
	keys        uint64 // of the messages, unless the run compacts
}

// drawQueues leaves most steps of a run to queues.
func (p *plan) drawQueues(o Options) {
	if !p.features[featureQueues] {
		return
	}
	rng, w := stream(o.Seed, partQueues+1), &p.work
	w.queues = queuePlan{
		workers: 2 + rng.IntN(5), uncommitted: oneIn(rng, 4), bytes: pick[uint64](rng, 0, 0, 0, 1),
		scheduled: pick[uint64](rng, 2, 8, 50), distant: oneIn(rng, 4), crowd: pick(rng, 10, 10, 10, 10, 10, 30, 30, 1000),
	}
	if own := stream(o.Seed, partQueues); !oneIn(own, 3) {
		w.queues.controls, w.queues.keys = true, pick[uint64](own, 1, 3, 20)
	}
	if len(o.Faults) == 0 {
		p.faults[faultFork] = oneIn(rng, 5) && p.faults[faultFork] // Clients rest during most of a scenario.
		p.faults[faultFull] = oneIn(rng, 12) || p.faults[faultFull]
	}
	p.clients, w.apps, w.sharedApps, w.big = 2, min(w.apps, 1), 0, 0
	w.streams, w.topics, w.partitions, w.think = 1, min(w.topics, 2), min(w.partitions, 2), max(w.think, 10*millisecond)
	for _, rare := range []work{workRemove, workShrink, workPurge, workGrow} {
		w.weights[rare] = min(w.weights[rare], rng.IntN(2))
	}
	w.weights[workCreate] *= 3
	w.timeout, p.every = min(w.timeout, second), max(p.every, 400*millisecond)
	if w.queues.bytes > 0 { // A small queue ignores the limit.
		w.batchMax, w.payloadMax = 40, min(w.payloadMax, 32)
	}
}

// Special times of delivery, in ms.
const (
	malformedTime = 1
	distantTime   = uint64(epoch/millisecond) + 24*3600*1000
)

// drawDeliveries gives some messages of a batch a time of delivery. Like drawKeys, it draws no random number.
func (s *sendRecord) drawDeliveries(w *world) {
	p := &w.plan.work.queues
	if p.workers == 0 || w.loadEnded {
		return
	}
	s.deliveries = make([]uint64, s.count)
	if g := w.model.groups[s.group]; g == nil || !w.model.isCompacted(g) { // The model of compaction knows only the keys of drawKeys.
		s.jobKeys = p.keys
	}
	for i := range s.deliveries {
		switch h := mix(^s.serial<<16 | uint64(i/2)); {
		case h>>32%p.scheduled != 0:
		case h%32 == 0:
			s.deliveries[i] = malformedTime
		case h%32 == 1 && p.distant:
			s.deliveries[i] = distantTime
		default:
			s.deliveries[i] = uint64((epoch+w.now)/millisecond) - 200 + h>>8%2000
		}
	}
}

// delivery returns the time of delivery of message i in ms, or 0.
func (s *sendRecord) delivery(i int) uint64 {
	if s.deliveries == nil {
		return 0
	}
	return s.deliveries[i]
}

// jobKey returns the key of message i in a run that does not compact, or nil.
func (s *sendRecord) jobKey(i int) []byte {
	h := mix(s.serial<<20 | uint64(i/2))
	if s.jobKeys == 0 || h%8 == 0 {
		return nil
	}
	return strconv.AppendUint(nil, h>>8%s.jobKeys, 10)
}

// deliveryHeader returns the value of galgo.HeaderDeliverAt, or nil.
func (s *sendRecord) deliveryHeader(i int) []byte {
	switch ms := s.delivery(i); {
	case ms == 0:
		return nil
	case ms == malformedTime:
		return []byte("soon")
	case ms%4 == 0:
		return time.UnixMilli(int64(ms)).UTC().AppendFormat(nil, time.RFC3339Nano)
	default:
		return strconv.AppendUint(nil, ms, 10)
	}
}
