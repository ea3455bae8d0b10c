package kafka

import (
	"fmt"
	"math"
	"strconv"
	"sync/atomic"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/message/compression"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/protocol/kafka/records"
)

// sendRules are what the configs of a topic ask of its batches. Only the targets change.
type sendRules struct {
	topic *metadata.Topic

	batchMax, recordMax int    // bytes; see records.Bounds.Size for the second
	before, after       uint64 // ms by which a timestamp may differ from the time of arrival
	appendTime, keyed   bool
	mayValidate         bool
	codecs              [compression.Zstd + 1]compression.Codec // with which a batch is stored, by that of its producer

	targets []atomic.Pointer[target] // by partition; nil until it is used
}

// rulesCache spares busy topics the parsing of their configs. A change of a topic makes a new metadata.Topic, so an entry is
// never stale.
type rulesCache [1024]atomic.Pointer[sendRules]

func (c *rulesCache) of(t *metadata.Topic) *sendRules {
	slot := &c[(t.Stream*61+t.ID)%uint32(len(c))]
	rules := slot.Load()
	if rules == nil || rules.topic != t {
		rules = newSendRules(t)
		slot.Store(rules)
	}
	return rules
}

func newSendRules(t *metadata.Topic) *sendRules {
	configs := t.Options.Configs
	span := func(name string, otherwise uint64) uint64 {
		own, both := configs.Scaled(name, 1), configs.Scaled(schema.ConfigTimeDifference, 1)
		switch {
		case own >= math.MaxInt64 && both != galgo.Never: // As in Kafka 3, a config without a limit leaves it to the older one.
			return both
		case own != galgo.Never:
			return own
		}
		return otherwise
	}
	s := &sendRules{
		topic: t, batchMax: math.MaxInt, appendTime: configs.HasAppendTime(), keyed: configs.Compacted(), mayValidate: configs.MayValidate(),
		before: span("message.timestamp.before.max.ms", math.MaxInt64), after: span("message.timestamp.after.max.ms", t.DefaultTimeAhead()),
		targets: make([]atomic.Pointer[target], t.Partitions),
	}
	if size, err := strconv.Atoi(configs.Get("max.message.bytes")); err == nil {
		s.batchMax = size
	}
	if size := configs.Scaled("max.decompressed.message.bytes", 1); size != galgo.Never {
		s.recordMax = max(int(size), 1)
	}
	for produced := range s.codecs {
		s.codecs[produced] = broker.StoredCodec(t, compression.Codec(produced))
	}
	return s
}

// apply checks the size of a parsed batch that has arrived at now, in ms, and sets what records.Decoder needs to know.
func (s *sendRules) apply(p *records.Produced, size int, now int64) error {
	if size > s.batchMax {
		return fmt.Errorf("%w: it has %d bytes, and max.message.bytes of the topic is %d", records.ErrTooLarge, size, s.batchMax)
	}
	if p.Count > partition.SequenceCountMax {
		return fmt.Errorf("%w: it has %d records, want at most %d", records.ErrTooLarge, p.Count, partition.SequenceCountMax)
	}
	p.Bounds = records.Bounds{Keyed: s.keyed, Timed: !s.appendTime, Earliest: math.MinInt64, Latest: math.MaxInt64, Size: s.recordMax}
	if s.before < math.MaxInt64 {
		p.Bounds.Earliest = now - int64(s.before)
	}
	if s.after < uint64(math.MaxInt64-now) {
		p.Bounds.Latest = now + int64(s.after)
	}
	p.MayNeedSchemas = s.mayValidate
	p.StoredCodec = s.codecs[p.Codec]
	return nil
}
