package engine

import (
	"slices"
	"strings"
	"testing"
	"time"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/storage/disk/memdisk"
)

// topicR makes the topic s/r with segments of 1 MiB, and returns the group of its first partition.
func (g *grouped) topicR(partitions uint32, options ...galgo.Header) uint64 {
	g.t.Helper()
	block, err := codec.NewOptions(append(options, galgo.Header{Key: galgo.StringValue(galgo.OptionSegmentSize), Value: galgo.Uint64Value(1 << 20)}))
	if err != nil {
		g.t.Fatal(err)
	}
	g.must(0, schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: galgo.NamedID("s"), Partitions: partitions, Name: "r", Options: block}.Append(nil))
	return g.group("s", "r", 0)
}

// kafkaTopicR makes the topic s/r with one partition, as Kafka's protocol does.
func (g *grouped) kafkaTopicR(configs map[string]string) uint64 {
	o, err := schema.DefaultTopicOptions().Reconfigured(schema.NewTopicConfigs(configs), "", 1, false, false)
	if err != nil {
		g.t.Fatal(err)
	}
	g.must(0, schema.OperationCreateConfiguredTopic, metadata.ConfiguredTopic{Stream: galgo.NamedID("s"), Partitions: 1, Name: "r", Options: o}.Append(nil))
	return g.group("s", "r", 0)
}

// burst sends batches without waiting for the answers in between.
func (g *grouped) burst(group uint64, batches, size int) {
	for range batches {
		g.engine.Send(partition.SendRequest{Group: group, Batch: batchOf(big("m", size))}, func(r partition.SendReply) {
			if r.Code != galgo.CodeOK {
				g.t.Errorf("send: %v", r.Code)
			}
		})
	}
	g.settle()
}

func (g *grouped) wantSize(group, least, most uint64) {
	g.t.Helper()
	if f, _ := g.engine.Stats(group); f.SizeBytes < least || f.SizeBytes > most {
		g.t.Fatalf("the partition has %d bytes in %d segments, want %d to %d", f.SizeBytes, f.Segments, least, most)
	}
}

// The limit holds without a pass of retention, and also where a share is smaller than a segment.
func TestMaxTopicSizeIsACeiling(t *testing.T) {
	const share = 512 << 10
	g := openGrouped(t, healthy(), 1)
	group := g.topicR(4, size(4*share)...)
	g.burst(group, 12, 32<<10)
	for range 20 {
		g.burst(group, 7, 20<<10)
		g.wantSize(group, share*3/4, share)
	}
}

func TestRetentionBytesIsAFloor(t *testing.T) {
	const floor, segment, batch = 500_000, 300_000, 40_000
	g := openGrouped(t, healthy(), 1)
	group := g.kafkaTopicR(map[string]string{"retention.bytes": "500000", "segment.bytes": "300000"})
	g.burst(group, 1, batch)
	g.storeOffset(group, 1, 0)
	g.burst(group, 12, batch)
	for range 20 {
		g.burst(group, 3, batch)
		g.wantSize(group, floor, floor+segment+batch)
	}
}

func TestReadersHoldAKafkaRetentionOnlyOnRequest(t *testing.T) {
	for keepUnread, first := range map[string]uint64{"": 3, "false": 3, "true": 0} {
		g := openGrouped(t, healthy(), 1)
		group := g.kafkaTopicR(map[string]string{"retention.ms": "2000", "keep.unread": keepUnread})
		g.burst(group, 3, 100)
		g.commitAsKafka("peek", 1)
		for range 2 {
			g.retain()
			g.settle()
			g.pass(3 * time.Second)
		}
		if got := g.first(group); got != first {
			t.Errorf("keep.unread=%s: the partition begins at %d, want %d", keepUnread, got, first)
		}
	}
}

// idle gives the shard of the partitions the ticks that it asks for in a time.
func (w *world) idle(d time.Duration) {
	for range d / Tick {
		if w.driver(1).Ticking() {
			w.driver(1).Tick()
			w.driver(1).Turn()
		}
		for w.step() {
		}
	}
}

func segmentFiles(d *memdisk.Disk) []string {
	return slices.DeleteFunc(d.Names(), func(name string) bool { return !strings.HasSuffix(name, ".log") })
}

func TestDeletedFilesGoOnAQuietNode(t *testing.T) {
	s, topic := galgo.NamedID("s"), galgo.NamedID("r")
	trim := func(below uint64) func(*grouped, uint64) {
		return func(g *grouped, group uint64) {
			g.engine.Write(partition.WriteHeader{Group: group}, partition.DeleteRecords{Below: below}, func(partition.OffsetReply) {})
		}
	}
	for name, tt := range map[string]struct {
		delete func(*grouped, uint64)
		left   int
	}{
		"purge": {func(g *grouped, _ uint64) {
			g.must(0, schema.OperationPurgeTopic, schema.TopicRequest{Stream: s, Topic: topic}.Append(nil))
		}, 0},
		"segments": {func(g *grouped, _ uint64) {
			g.must(0, schema.OperationDeleteSegments, schema.DeleteSegmentsRequest{Stream: s, Topic: topic, Segments: 1}.Append(nil))
		}, 2},
		"trim":     {trim(4), 1},
		"trim all": {trim(partition.DeleteAllRecords), 0},
		"expiry":   {func(g *grouped, _ uint64) { g.pass(time.Hour); g.retain() }, 0},
	} {
		t.Run(name, func(t *testing.T) {
			d := healthy()
			g := openGrouped(t, d, 1)
			group := g.topicR(1, expiry(60_000_000)...)
			g.burst(group, 5, 600<<10)
			g.retain()
			g.checkpoint()
			tt.delete(g, group)
			g.settle()
			g.idle(5 * time.Second)
			if left := segmentFiles(d); len(left) != tt.left {
				t.Errorf("files %v, want %d", left, tt.left)
			}
		})
	}
}

func TestForgottenOffsetStopsHolding(t *testing.T) {
	const day = 24 * time.Hour
	d := healthy()
	g := openGrouped(t, d, 1)
	group := g.topicR(1, expiry(60_000_000)...)
	g.burst(group, 6, 600<<10)
	g.storeOffset(group, 1, 0)
	g.storeOffset(group, 2, 2)
	after := func(d time.Duration, first uint64) {
		t.Helper()
		g.pass(d)
		g.retain()
		if g.settle(); g.first(group) != first {
			t.Fatalf("the partition begins at %d, want %d", g.first(group), first)
		}
	}
	after(0, 0)
	after(6*day, 0)
	g.storeOffset(group, 2, 2)
	g.checkpoint()
	w, err := open(t, d.Kill(), worldConfig(), 2, g.now)
	if err != nil {
		t.Fatal(err)
	}
	g.world = w
	after(2*day, 2)
	var got []partition.Consumer
	g.engine.Consumers(group, func(all []partition.Consumer, _ bool) { got = all })
	g.settle()
	if f, _ := g.engine.Stats(group); len(got) != 2 || !got[0].Abandoned || got[0].Held != 0 || got[1].Held != f.SizeBytes || f.Held != f.SizeBytes {
		t.Errorf("consumers %+v of %+v", got, f)
	}
	after(6*day, 6)
}

func TestRepeatedSendAfterManyOtherWriters(t *testing.T) {
	d := healthy()
	g := openGrouped(t, d, 1)
	group := g.topicR(1)
	first := []struct {
		client galgo.ClientID
		number uint64
	}{
		{galgo.ClientID{1}, 7},
		{partition.NewSequencedProducer(1).ID, uint64(partition.NewSequence(0, 0, 1))},
		{partition.NewProducer(partition.SessionlessProducer, []byte("0123456789")).ID, 1},
	}
	repeat := func() {
		t.Helper()
		for offset, s := range first {
			if r, _ := g.send(group, s.client, s.number, "first"); r.Code != galgo.CodeOK || r.Base != uint64(offset) {
				t.Errorf("client %v: %+v, want offset %d", s.client, r, offset)
			}
		}
	}
	repeat()
	for i := range 1100 {
		if r, _ := g.send(group, galgo.ClientID{2, byte(i), byte(i >> 8)}, 1, "other"); r.Code != galgo.CodeOK {
			t.Fatalf("writer %d: %v", i, r.Code)
		}
	}
	repeat()
	g.checkpoint()
	w, err := open(t, d.Kill(), worldConfig(), 2, g.now)
	if err != nil {
		t.Fatal(err)
	}
	g.world = w
	repeat()
}
