package engine

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/message/batch"
	"galgo/internal/message/record"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/storage/segment"
	"galgo/internal/vsr"
)

func TestRulesOfACompactedTopic(t *testing.T) {
	const day, never = 24 * 60 * minute, "9223372036854775807"
	rule := func(c partition.Compaction, rollAge, rollBytes uint64) partition.Retention {
		c.Enabled = true
		return partition.Retention{Compaction: c, RollAge: rollAge, RollBytes: rollBytes}
	}
	defaults := partition.Compaction{DirtyRatio: 0.5, TombstoneRetention: day}
	for _, c := range []struct {
		configs     string
		segmentSize uint64
		want        partition.Retention
	}{
		{"cleanup.policy=delete max.compaction.lag.ms=5", 1 << 30, partition.Retention{}},
		{"cleanup.policy=compact", 1 << 30, rule(defaults, 7*day, 128<<20)},
		{"cleanup.policy=compact,delete segment.ms=5", 128 << 20, rule(defaults, 5000, 0)},
		{"cleanup.policy=compact segment.bytes=1073741824 segment.ms=" + never, 1 << 30, rule(defaults, 0, 0)},
		{"cleanup.policy=compact max.compaction.lag.ms=" + never, 1 << 20, rule(defaults, 7*day, 0)},
		{
			"cleanup.policy=compact delete.retention.ms=0 max.compaction.lag.ms=4 min.cleanable.dirty.ratio=0.1 min.compaction.lag.ms=3 segment.ms=5", 1 << 20,
			rule(partition.Compaction{DirtyRatio: 0.1, MinLag: 3000, MaxLag: 4000}, 4000, 0),
		},
	} {
		var got partition.Retention
		if addCompaction(&got, schema.TopicConfigs(strings.ReplaceAll(c.configs, " ", "\n")+"\n"), c.segmentSize); got != c.want {
			t.Errorf("%s: %+v, want %+v", c.configs, got, c.want)
		}
	}
}

// newCompactedShelf has a message with the key x, and then 19 with the key a. No pass has run.
func newCompactedShelf(t *testing.T) *shelf {
	s := &shelf{cluster: newCluster(t, 3, worldConfig()), t: t}
	admin, group := s.begin()
	o := schema.DefaultTopicOptions()
	o.Configs = schema.NewTopicConfigs(map[string]string{"cleanup.policy": "compact", "segment.ms": "1"})
	s.call(admin, schema.OperationCreateConfiguredTopic, metadata.ConfiguredTopic{Stream: galgo.NamedID("s"), Partitions: 1, Name: "t", Options: o}.Append(nil))
	s.group = group("t", 0)
	for _, key := range "x" + strings.Repeat("a", 19) {
		s.sendKey(string(key))
	}
	s.all(s.group, 20)
	s.checkpoints()
	s.file = segment.Dir(s.group) + "/00000000000000000000.log"
	s.size = len(s.durable(0)) / 20
	return s
}

func (s *shelf) sendKey(key string) {
	s.asking("the send is answered", func(w *world, done func(bool)) {
		b, _ := batch.Append(nil, []galgo.Message{{ID: galgo.MessageID{1}, Payload: []byte("value"), UserHeaders: record.AppendKeyed(nil, nil, []byte(key))}})
		w.engine.Send(partition.SendRequest{Group: s.group, Batch: b}, func(r partition.SendReply) { done(r.Code == galgo.CodeOK) })
	})
}

// retainAll runs retention on all nodes, and returns the least and the most messages that any has.
func (s *shelf) retainAll() (least, most uint64) {
	var counts []uint64
	for _, w := range s.nodes {
		w.now += 1000
		w.retain()
		f, _ := w.engine.Stats(s.group)
		counts = append(counts, f.Messages)
	}
	return slices.Min(counts), slices.Max(counts)
}

func (s *shelf) wantNoCompaction() {
	s.t.Helper()
	for range 200 {
		s.round()
		if least, _ := s.retainAll(); least < 20 {
			s.t.Fatalf("a node has only %d messages", least)
		}
	}
}

func (s *shelf) wantCompacted(want ...uint64) {
	s.t.Helper()
	s.until("all nodes have compacted", func() bool {
		_, most := s.retainAll()
		return most == uint64(len(want))
	})
	for i := range s.nodes {
		req, reply := backend.PollRequest{Strategy: galgo.FromFirst(), Plan: new(partition.Plan)}, new(partition.Reply)
		s.until(fmt.Sprintf("node %d can be read", i), func() bool { return s.plan(i, req) == galgo.CodeOK && req.Plan.Read(reply) == nil })
		var got []uint64
		for b := range batch.All(bytes.Join(reply.Chunks, nil)) {
			for _, m := range batch.AppendMessages(nil, b) {
				got = append(got, m.Offset)
			}
		}
		if !slices.Equal(got, want) {
			s.t.Errorf("node %d has the offsets %v, want %v", i, got, want)
		}
	}
}

// The primary has a batch with valid checksums and the wrong key x. A pass over it would delete the only message of x
// on all nodes.
func TestWrongBatchAtThePrimaryIsNotCompacted(t *testing.T) {
	s := newCompactedShelf(t)
	s.forge(s.leader(s.group), 7)
	s.wantCompacted(0, 19)
}

func TestCompactionNeedsAMajorityOfSums(t *testing.T) {
	s := newCompactedShelf(t)
	primary := s.leader(s.group)
	s.lost = func(m vsr.Message) bool { return m.Kind.AboutRange() }
	s.wantNoCompaction()
	s.lost = func(m vsr.Message) bool { return m.Kind.AboutRange() && int(m.From) == (primary+1)%3 }
	s.wantCompacted(0, 19)
}

func TestAPassOutlastsOnlyAFewLostSums(t *testing.T) {
	for lostRounds, failures := range []uint64{0, 0, 0, 1} {
		s := newCompactedShelf(t)
		primary, left := s.leader(s.group), 2*lostRounds
		s.lost = func(m vsr.Message) bool {
			if m.Kind == vsr.MessageSum && int(m.To) == primary {
				left--
				return left >= 0
			}
			return false
		}
		s.wantCompacted(0, 19)
		e := s.nodes[primary].engine
		var got uint64
		for loop := range e.Drivers() {
			got += e.ShardStats(loop).Cleaner.Failures
		}
		if got != failures {
			t.Errorf("after %d rounds of lost sums, %d passes have failed, want %d", lostRounds, got, failures)
		}
	}
}

func TestCompactionWaitsForANodeThatIsBehind(t *testing.T) {
	s := newCompactedShelf(t)
	behind := uint8(s.leader(s.group)+1) % 3
	s.lost = func(m vsr.Message) bool {
		return uint64(m.Group) == s.group && !m.Kind.AboutRange() && (m.To == behind || m.From == behind)
	}
	s.sendKey("a")
	s.wantNoCompaction()
	s.lost = func(vsr.Message) bool { return false }
	s.wantCompacted(0, 20)
}
