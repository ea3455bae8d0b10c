package engine

import (
	"math"
	"testing"
	"time"

	"galgo"
	"galgo/internal/config"
	"galgo/internal/message/codec"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/shard/data"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/vsr"
)

// Retention removes sealed segments by age and by size, and never the open one. It keeps what a
// consumer has not read, if that is configured, and follows a change of the options.
func TestRetention(t *testing.T) {
	const hour = 3600 * 1_000_000
	createGroup := func(g *grouped) {
		g.must(0, schema.OperationCreateConsumerGroup, schema.CreateGroupRequest{Stream: galgo.NamedID("s"), Topic: galgo.NamedID("r"), Name: "g"}.Append(nil))
	}
	for name, tt := range map[string]struct {
		options []galgo.Header
		prepare func(*grouped)
		pass    time.Duration
		first   uint64 // first offset that is left
	}{
		"nothing asked":                      {nil, nil, 100 * time.Hour, 0},
		"too young":                          {expiry(10 * hour), nil, time.Hour, 0},
		"too old":                            {expiry(10 * hour), nil, 11 * time.Hour, 5},
		"held":                               {expiry(10 * hour), func(g *grouped) { g.storeOffset(g.group("s", "r", 0), 5, 1) }, 11 * time.Hour, 2},
		"held by a group":                    {expiry(10 * hour), func(g *grouped) { createGroup(g); g.unfenced(g.group("s", "r", 0), 0, 3) }, 11 * time.Hour, 4},
		"held by a group without an offset":  {expiry(10 * hour), createGroup, 11 * time.Hour, 0},
		"left by a group without an offset":  {expiry(10 * hour), createGroup, 8 * 24 * time.Hour, 5},
		"held by Kafka clients at the start": {expiry(10 * hour), func(g *grouped) { g.commitAsKafka("k", 0) }, 11 * time.Hour, 0},
		"held by Kafka clients":              {expiry(10 * hour), func(g *grouped) { g.commitAsKafka("k", 3) }, 11 * time.Hour, 2},
		"left by Kafka clients":              {expiry(10 * hour), func(g *grouped) { g.commitAsKafka("k", 3) }, 8 * 24 * time.Hour, 5},
		"read on by Kafka clients": {expiry(10 * hour), func(g *grouped) {
			createGroup(g)
			g.unfenced(g.group("s", "r", 0), 0, 0)
			g.commitAsKafka("g", 2)
		}, 11 * time.Hour, 2},
		"too large":    {size(2 << 20), nil, 0, 2},
		"large enough": {size(400 << 20), nil, 0, 0},
		"expiry updated": {expiry(10 * hour), func(g *grouped) {
			options, _ := codec.NewOptions(expiry(100 * hour))
			g.must(0, schema.OperationUpdateTopic, schema.UpdateTopicRequest{Stream: galgo.NamedID("s"), Topic: galgo.NamedID("r"), Name: "r", Options: options}.Append(nil))
		}, 11 * time.Hour, 0},
	} {
		t.Run(name, func(t *testing.T) {
			d := healthy()
			g := openGrouped(t, d, 1)
			options, err := codec.NewOptions(append([]galgo.Header{{Key: galgo.StringValue(galgo.OptionSegmentSize), Value: galgo.Uint64Value(1 << 20)}}, tt.options...))
			if err != nil {
				t.Fatal(err)
			}
			g.must(0, schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: galgo.NamedID("s"), Partitions: 1, Name: "r", Options: options}.Append(nil))
			group := g.group("s", "r", 0)
			for range 5 { // two sealed segments of two messages, and an open one
				if r, ok := g.send(group, galgo.ClientID{}, 0, big("m", 600<<10)); !ok || r.Code != galgo.CodeOK {
					t.Fatalf("send: %+v", r)
				}
			}
			if tt.prepare != nil {
				tt.prepare(g)
			}
			g.retain()
			g.settle()
			g.pass(tt.pass)
			g.retain()
			g.settle()
			for _, when := range []string{"after it", "after a restart"} {
				f, _ := g.engine.Stats(group)
				if f.FirstOffset != tt.first || f.CurrentOffset != 4 || f.Messages != 5-tt.first {
					t.Errorf("%s: first offset %d, current %d, %d messages; want %d, 4, %d", when, f.FirstOffset, f.CurrentOffset, f.Messages, tt.first, 5-tt.first)
				}
				w, err := open(t, d.Kill(), worldConfig(), 2, g.now)
				if err != nil {
					t.Fatal(err)
				}
				g.world = w
			}
		})
	}
}

func expiry(us uint64) []galgo.Header {
	return []galgo.Header{{Key: galgo.StringValue(galgo.OptionMessageExpiry), Value: galgo.Uint64Value(us)}}
}

func size(bytes uint64) []galgo.Header {
	return []galgo.Header{{Key: galgo.StringValue(galgo.OptionMaxTopicSize), Value: galgo.Uint64Value(bytes)}}
}

// rolled is a node whose partition 0 of s/t has two sealed segments of two messages, and an open
// one.
func rolled(t *testing.T, d *memdisk.Disk) (*grouped, uint64) {
	t.Helper()
	g := openGrouped(t, d, 1)
	group := g.group("s", "t", 0)
	for range 5 {
		if r, ok := g.send(group, galgo.ClientID{}, 0, big("m", 600<<10)); !ok || r.Code != galgo.CodeOK {
			t.Fatalf("send: %+v", r)
		}
	}
	return g, group
}

func (g *grouped) first(group uint64) uint64 {
	f, _ := g.engine.Stats(group)
	return f.FirstOffset
}

// Deleting segments is answered when they are gone. If the node crashes after the metadata has
// committed the deletion, and before the partition has, the next start completes it.
func TestTruncationCutShortIsDoneAtStart(t *testing.T) {
	d := healthy()
	g, group := rolled(t, d)
	request := func(below uint64) metadata.Request {
		g.members[0].request++
		body := metadata.Truncation{
			DeleteSegmentsRequest: schema.DeleteSegmentsRequest{Stream: galgo.NamedID("s"), Topic: galgo.NamedID("t"), Segments: 1},
			Group:                 group, Below: below, Until: math.MaxUint64,
		}.Append(nil)
		return metadata.Request{Operation: schema.OperationDeleteSegments, Client: g.members[0].id, Session: g.members[0].epoch, Request: g.members[0].request, Body: body}
	}
	answered := false
	g.engine.submit(request(2), func(metadata.Response) {
		if answered = true; g.first(group) != 2 {
			t.Errorf("answered, and the first offset is %d, want 2", g.first(group))
		}
	})
	g.settle()
	if !answered {
		t.Fatal("no answer")
	}
	g.engine.submit(request(4), func(metadata.Response) { t.Error("answered although the partition's loop stands still") })
	g.metadataAlone()
	if p, _ := g.engine.View().PartitionOf(group); p.DeletedBelow != 4 || g.first(group) != 2 {
		t.Fatalf("the metadata has %+v, the partition begins at %d", p, g.first(group))
	}
	w, err := open(t, d.Kill(), worldConfig(), 2, 2_000_000)
	if err != nil {
		t.Fatal(err)
	}
	g.world = w
	if got := g.first(group); got != 4 {
		t.Errorf("after a restart the partition begins at %d, want 4", got)
	}
}

// Retention decides to remove segments, and then the partition is purged. The decision does not
// apply to what is written after the purge.
func TestRetentionMeetsAPurge(t *testing.T) {
	g, group := rolled(t, healthy())
	rule := func(vsr.GroupID) partition.Retention { return partition.Retention{Bytes: 1} }
	g.loops[1].Post(func() {
		shard := g.engine.data[0]
		shard.Purge(vsr.GroupID(group), 1, func() {})
		var sends data.SendList
		for range 3 { // a sealed segment and an open one, after the purge
			req := partition.SendRequest{Group: group, Batch: batchOf(big("n", 600<<10))}
			sends.Add(shard, &partition.Send{SendRequest: req, Done: func(partition.SendReply) {}})
		}
		sends.Enqueuer()()
		shard.Retain(rule)
	})
	g.settle()
	if f, _ := g.engine.Stats(group); f.FirstOffset != 0 || f.Messages != 3 {
		t.Errorf("the new life begins at offset %d and has %d messages, want 0 and 3", f.FirstOffset, f.Messages)
	}
	g.loops[1].Post(func() { g.engine.data[0].Retain(rule) })
	g.settle()
	if got := g.first(group); got != 2 {
		t.Errorf("it begins at %d after the next pass, want 2", got)
	}
}

// Segments of a topic in memory were deleted by request, and then a power loss took the topic's
// newest messages. Later segments with the same offsets are not deleted by that old request, in
// this life of the node or in the next.
func TestTruncationIsNotOfWhatTookItsPlace(t *testing.T) {
	c := worldConfig()
	c.Partition.Durability = config.DurabilityMemory
	c.WAL.FileSize = 128 << 20 // a sixteenth of it is written without a sync
	d := healthy()
	w, err := open(t, d, c, 1, 1_000_000)
	if err != nil {
		t.Fatal(err)
	}
	k := &scriptClient{}
	for _, s := range script[:4] {
		if !s.run(w, k) {
			t.Fatalf("step %q", s.name)
		}
	}
	group := w.group("s", "t", 0)
	// No ticks from here on, so that the log is not synced.
	until := func(what string, there func() bool) {
		t.Helper()
		for range 2000 {
			if there() {
				return
			}
			w.step()
		}
		t.Fatal(what)
	}
	for range 9 {
		sent := false
		w.engine.Send(partition.SendRequest{Group: group, Batch: batchOf(big("m", 600<<10))}, func(r partition.SendReply) { sent = r.Code == galgo.CodeOK })
		until("send", func() bool { return sent })
	}
	k.admin.request++
	w.engine.Metadata(metadata.Request{
		Operation: schema.OperationDeleteSegments, Client: k.admin.id, Session: k.admin.epoch, Request: k.admin.request,
		Body: schema.DeleteSegmentsRequest{Stream: galgo.NamedID("s"), Topic: galgo.NamedID("t"), Segments: 9}.Append(nil),
	}, func(metadata.Response) {})
	// The partition syncs its log when it drops the segments, so the power goes as soon as the metadata has the request.
	until("delete segments", func() bool { p, _ := w.engine.View().PartitionOf(group); return p.DeletedBelow == 8 })
	d = d.PowerLoss(nil)
	var acknowledged []uint64 // offsets
	for life := range uint64(2) {
		if w, err = open(t, d, c, 2+life, 9_000_000*(1+life)); err != nil {
			t.Fatal(err)
		}
		for range 4 {
			r, ok := w.send(group, galgo.ClientID{}, 0, big("n", 600<<10))
			if !ok || r.Code != galgo.CodeOK {
				t.Fatalf("send: %+v", r)
			}
			acknowledged = append(acknowledged, r.Base)
		}
		f, _ := w.engine.Stats(group)
		// A segment has two messages: one from before the power loss may share it with the first new one.
		if acknowledged[0] >= 6 || f.FirstOffset != acknowledged[0]-acknowledged[0]%2 || f.FirstOffset+f.Messages != acknowledged[0]+uint64(len(acknowledged)) {
			t.Errorf("life %d: the partition begins at %d and has %d messages, those of offsets %v are acknowledged", life, f.FirstOffset, f.Messages, acknowledged)
		}
		d = d.Kill()
	}
}

// A consumer goes back to an earlier offset while segments are about to be removed, by a request
// or by retention. The segments that it reads again stay, and the request is answered all the
// same.
//
// It fails without any of these:
//   - consumers' offsets are looked at when the deletion gets its place in the log
//   - an offset whose store is under way counts
//   - a request to delete segments does not wait for those that a consumer keeps
func TestRewindMeetsADeletion(t *testing.T) {
	back := func(g *grouped, group uint64) {
		code := galgo.CodeError
		g.engine.Write(partition.WriteHeader{Group: group}, partition.StoreOffset{Kind: galgo.ConsumerSingle, Key: 1}, func(r partition.OffsetReply) { code = r.Code })
		g.retain()
		g.settle()
		if code != galgo.CodeOK {
			g.t.Fatalf("store: %v", code)
		}
	}
	begins := func(g *grouped, group, want uint64) {
		g.t.Helper()
		if got := g.first(group); got != want {
			g.t.Errorf("the partition begins at %d, want %d", got, want)
		}
	}
	t.Run("delete segments", func(t *testing.T) {
		g, group := rolled(t, healthy())
		g.storeOffset(group, 1, 4)
		answered := false
		g.members[0].request++
		g.engine.Metadata(metadata.Request{
			Operation: schema.OperationDeleteSegments, Client: g.members[0].id, Session: g.members[0].epoch, Request: g.members[0].request,
			Body: schema.DeleteSegmentsRequest{Stream: galgo.NamedID("s"), Topic: galgo.NamedID("t"), Segments: 9}.Append(nil),
		}, func(metadata.Response) { answered = true })
		back(g, group)
		begins(g, group, 0)
		if !answered {
			t.Error("no answer, although nothing is left that may go")
		}
		g.storeOffset(group, 1, 3)
		begins(g, group, 4)
	})
	t.Run("retention", func(t *testing.T) {
		g, group := rolled(t, healthy())
		g.storeOffset(group, 1, 4)
		options, err := codec.NewOptions(expiry(1))
		if err != nil {
			t.Fatal(err)
		}
		g.must(0, schema.OperationUpdateTopic, schema.UpdateTopicRequest{Stream: galgo.NamedID("s"), Topic: galgo.NamedID("t"), Name: "t", Options: options}.Append(nil))
		g.retain()
		g.settle()
		g.now += 1000
		back(g, group)
		begins(g, group, 0)
	})
}

// commitAsKafka commits in the topic "r", and adopts its consumer group if that has the name.
func (g *grouped) commitAsKafka(name string, next int64) {
	p, _ := g.engine.View().PartitionOf(g.group("s", "r", 0))
	w := metadata.GroupWrite{Name: name, Adoptions: []metadata.Adoption{{Topic: p.Group}}, Commits: []metadata.Commit{metadata.CommitIn(p, next, 0, "")}}
	g.metadata(metadata.Request{Operation: schema.OperationGroupWrite, Body: w.Encode()})
}
