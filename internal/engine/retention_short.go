package engine

import (
	"time"

	"galgo/internal/metadata"
	"galgo/internal/vsr"
)

const (
	// shortTimeMax is the longest time of a topic, in µs, for which a pass each minute is too coarse.
	shortTimeMax = 5 * 60 * 1e6
	// shortPause is the least time between two short passes.
	shortPause = 2 * time.Second

	// These bound what topics with short times cost the others: many partitions take turns, and many topics are searched less often.
	shortPartitionsMax = 256
	shortPausePerTopic = 500 * time.Microsecond
)

// ShortRetention applies retention and compaction between the passes of Engine.Retain, to the topics that ask for times of
// seconds, as those of tests do.
type ShortRetention struct {
	short  map[*metadata.Topic]bool // as of the last pass; a changed topic is another value
	engine *Engine
	skip   int // the partitions that have had their turn
}

// NewShortRetention takes the clock of Pass.Uptime. The wall clock is that of the last full pass, which can only keep more.
func NewShortRetention(e *Engine, uptime func() uint64) *ShortRetention {
	e.retention.pass.CompareAndSwap(nil, &Pass{Uptime: uptime})
	return &ShortRetention{engine: e}
}

// Pass starts one, and returns when the next is due.
func (s *ShortRetention) Pass() time.Duration {
	e, view := s.engine, s.engine.View()
	var due []vsr.GroupID
	known, partitions := s.short, 0
	s.short = make(map[*metadata.Topic]bool, len(known))
	for stream := range view.Streams() {
		for t := range view.Topics(stream) {
			short, ok := known[t]
			if !ok {
				short = hasShortTimes(t)
			}
			if s.short[t] = short; !short {
				continue
			}
			for p := range view.Partitions(t) {
				if partitions++; partitions > s.skip && len(due) < shortPartitionsMax {
					due = append(due, vsr.GroupID(p.Group))
				}
			}
		}
	}
	if s.skip += len(due); s.skip >= partitions {
		s.skip = 0
	}
	if len(due) > 0 {
		for i, d := range e.data {
			e.dataLoops[i].Post(func() { d.RetainSome(due) })
		}
	}
	return shortPause + time.Duration(len(s.short))*shortPausePerTopic
}

func hasShortTimes(t *metadata.Topic) bool {
	if t.Partitions == 0 {
		return false
	}
	r := topicRetention(t, false)
	addCompaction(&r, t.Options.Configs, t.Options.SegmentSize)
	addTier(&r, &t.Options)
	short := func(micros uint64) bool { return micros > 0 && micros <= shortTimeMax }
	return short(r.Expiry) || short(r.RollAge) || short(r.Compaction.MinLag) || r.Compaction.Enabled && r.Compaction.TombstoneRetention <= shortTimeMax
}
