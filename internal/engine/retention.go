package engine

import (
	"math"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/shard"
	"galgo/internal/vsr"
)

// segmentsPerPass bounds the segments of a partition that retention removes at a time, so that a
// much smaller limit does not remove a thousand files at once.
const segmentsPerPass = 16

// retention is the part of the settings that decides how long messages are kept.
type retention struct {
	hold  bool   // keep messages that a consumer with a stored offset has not read
	batch uint64 // bytes by which a segment may exceed its configured size
}

// Pass is what a pass of retention needs to know of clocks and of the other nodes.
type Pass struct {
	// Now is the time with which timestamps are compared, in µs; 0 while no clock is believed.
	Now uint64
	// Uptime reads a monotonic clock, in µs. The loops call it: a reading from before they take
	// up the pass would make the messages that came in between older than they are.
	Uptime func() uint64
	// Seal says that every node can apply partition.OpSeal.
	Seal bool
}

// Retain applies the retention of their topics to the partitions that this node leads. The primary
// decides which segments go, and that decision is committed in the log.
func (e *Engine) Retain(p Pass) {
	rule := func(id vsr.GroupID) partition.Retention {
		r := e.retentionOf(id)
		r.Now, r.Uptime, r.Seal = p.Now, p.Uptime(), p.Seal
		if r.Hold && r.Expiry|r.Bytes != 0 {
			r.Unread = e.View().FirstUnread(uint64(id), p.Now)
		}
		return r
	}
	for i, d := range e.data {
		e.dataLoops[i].Post(func() { d.Retain(rule) })
	}
}

// retentionOf is the retention of a partition by the present options of its topic.
func (e *Engine) retentionOf(id vsr.GroupID) partition.Retention {
	view := e.View()
	p, ok := view.PartitionOf(uint64(id))
	if !ok || !e.meta.Sound() { // nothing is deleted by options that may be wrong
		return partition.Retention{}
	}
	t, ok := view.TopicOf(p)
	if !ok {
		return partition.Retention{}
	}
	r := partition.Retention{Hold: e.retention.hold, Max: segmentsPerPass}
	if expiry := t.Options.MessageExpiry; expiry != math.MaxUint64 {
		r.Expiry = expiry // 0 means never, too
	}
	if size := t.Options.MaxTopicSize; size != 0 && size != math.MaxUint64 {
		// At least one full segment, including the bytes by which it may exceed its size.
		r.Bytes = max(size/uint64(t.Partitions), t.Options.SegmentSize+e.retention.batch)
	}
	return r
}

// resolveSegments turns a number of segments to delete into a range of offsets, and passes the
// request on to run.
func (e *Engine) resolveSegments(req metadata.Request, run func(metadata.Request), done func(metadata.Answer)) {
	m, err := schema.DecodeDeleteSegmentsRequest(req.Body)
	if err != nil {
		run(req)
		return
	}
	t := metadata.Truncation{DeleteSegmentsRequest: m}
	hand := func() {
		req.Body = t.Append(nil)
		run(req)
	}
	view := e.View()
	topic, err := view.Topic(m.Stream, m.Topic)
	if err != nil {
		hand()
		return
	}
	p, ok := view.Partition(topic, m.PartitionID)
	if !ok {
		hand()
		return
	}
	refuse := func() {
		done(metadata.Answer{Outcome: metadata.OutcomeResult, Operation: schema.Logged(req.Operation), Code: galgo.CodeTransientNotAccepted})
	}
	e.onData(p.Group, func(d *shard.Data) {
		generation, bound, ok := d.Oldest(vsr.GroupID(p.Group), int(min(m.Segments, segmentsAtOnce)))
		if !ok {
			refuse()
			return
		}
		t.Group, t.Generation, t.Below, t.Until = p.Group, generation, bound.Below, bound.Until
		hand()
	}, refuse)
}

// segmentsAtOnce bounds the segments that one request deletes. No partition has more.
const segmentsAtOnce = 1 << 20
