package sim

import (
	"fmt"
	"strconv"

	"galgo"
	"galgo/internal/config"
	"galgo/internal/message/record"
	"galgo/internal/metadata/schema"
)

// compactionPlan makes all topics of a run compacted. Times are in ms.
type compactionPlan struct {
	keys                       uint64 // 0: nothing is compacted, and messages have no keys
	minLag, tombstoneRetention int64
	configs                    schema.TopicConfigs
}

func (p *plan) drawCompaction(o Options) {
	rng := stream(o.Seed, partCompaction)
	if !oneIn(rng, 4) {
		return
	}
	c := compactionPlan{keys: pick[uint64](rng, 3, 40, 400), minLag: pick[int64](rng, 0, 0, 200), tombstoneRetention: pick[int64](rng, 0, 100, 1500)}
	ms := func(n int64) string { return strconv.FormatInt(n, 10) }
	c.configs = schema.NewTopicConfigs(map[string]string{
		"cleanup.policy": "compact,delete", "min.cleanable.dirty.ratio": pick(rng, "0", "0.1", "0.5"), "segment.ms": ms(pick[int64](rng, 1, 100, 1000)),
		"min.compaction.lag.ms": ms(c.minLag), "max.compaction.lag.ms": ms(between(rng, 500, 3000)), "delete.retention.ms": ms(c.tombstoneRetention),
	})
	p.work.compaction = c
	p.work.weights[workRetain] = max(p.work.weights[workRetain], pick(rng, 3, 20))
	p.config.DataMaintenance.Compaction.Memory = pick[config.ByteSize](rng, 400, 1<<20) // The first takes 18 keys.
	if p.segments == 0 || oneIn(rng, 2) {                                               // Most runs with small segments expire them at once.
		p.segments, p.work.expiry = pick[uint64](rng, 0, 4<<10, 32<<10), pick(rng, 0, 0, p.work.expiry)
	}
}

// noKey is the key of a message that has none.
const noKey = -1

// drawKeys gives the messages of a batch keys, and makes some of them tombstones. The first keeps its payload, which
// identifies the batch. It draws no random number, so it leaves other runs unchanged.
func (s *sendRecord) drawKeys(keys uint64) {
	for i := 0; i < len(s.sizes) && keys > 0; i++ {
		switch h := mix(s.serial<<16 | uint64(i)); {
		case h%16 == 0:
			s.keys = append(s.keys, noKey)
		case h%16 < 4 && i > 0:
			s.sizes[i] = 0
			fallthrough
		default:
			s.keys = append(s.keys, int(h>>8%keys))
		}
	}
}

// key returns the key of message i, or nil.
func (s *sendRecord) key(i int) []byte {
	if s.keys == nil {
		return s.jobKey(i)
	}
	if s.keys[i] == noKey {
		return nil
	}
	return fmt.Appendf(nil, "k%d", s.keys[i])
}

func (s *sendRecord) isTombstone(i int) bool { return s.sizes[i] == 0 }

// headers returns the user headers of message i.
func (s *sendRecord) headers(i int) []byte {
	var w record.Writer
	if at := s.deliveryHeader(i); at != nil {
		w.Header([]byte(galgo.HeaderDeliverAt), at)
	}
	if s.isTombstone(i) {
		w.Null()
	}
	w.Key(s.key(i))
	return w.Bytes
}
