package engine

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/replica/sched"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/segment"
	"galgo/internal/testutil/testenv"
	"galgo/internal/vsr"
)

// A topic is deleted and created again under the same name while a producer sends. Every send is
// answered: stored in the topic that exists then, or refused. The last topic holds exactly what it
// has acknowledged.
func TestDeleteAndCreateAnewUnderTraffic(t *testing.T) {
	for seed := range uint64(10) {
		w, c := openWithTopic(t, healthy(), seed)
		s := newSender(w)
		step := func() {
			if group := w.group("s", "t", 0); group != 0 && w.rng.IntN(2) == 0 {
				s.send(group)
			}
			w.step()
		}
		until := func(what string, answered *bool) {
			for i := 0; !*answered; i++ {
				if step(); i == 1000 {
					t.Fatalf("seed %d: %s is not answered (%v)", seed, what, w.failed)
				}
			}
		}
		for range 10 {
			for range 5 + w.rng.IntN(8) {
				step()
			}
			until("delete", w.submit(c.admin, schema.OperationDeleteTopic, topicBody("t")))
			until("create", w.submit(c.admin, schema.OperationCreateTopic,
				schema.CreateTopicRequest{Stream: galgo.NamedID("s"), Partitions: 1, Name: "t"}.Append(nil)))
		}
		for range 20 {
			step()
		}
		w.settle()
		if s.ended != s.begun || w.failed != nil {
			t.Fatalf("seed %d: %d of %d sends have ended (%v)", seed, s.ended, s.begun, w.failed)
		}
		group := w.group("s", "t", 0)
		if got, err := w.poll(group, 0); err != nil || len(got) == 0 || !slices.Equal(got, s.acked[group]) {
			t.Fatalf("seed %d: polled %q, %v; acknowledged %q", seed, got, err, s.acked[group])
		}
	}
}

// A topic is deleted while a record of it is handed to the log but not written yet. The client is
// answered, and the log works on.
//
// It fails if the log forgets a removed group before the writes of that group are done.
func TestDeleteWhileTheLogIsWriting(t *testing.T) {
	for name, begin := range map[string]func(w *world, c *scriptClient, done func()){
		"send": func(w *world, _ *scriptClient, done func()) {
			w.engine.Send(partition.SendRequest{Group: w.group("s", "t", 0), Batch: batchOf("x")}, func(r partition.SendReply) {
				if r.Code != galgo.CodeResourceNotFound {
					t.Errorf("send is answered with %v", r.Code)
				}
				done()
			})
		},
		"offset": func(w *world, _ *scriptClient, done func()) {
			req, store := partition.WriteHeader{Group: w.group("s", "t", 0)}, partition.StoreOffset{Kind: galgo.ConsumerSingle, Key: 1}
			w.engine.Write(req, store, func(partition.OffsetReply) { done() })
		},
		"purge": func(w *world, c *scriptClient, done func()) {
			other, ok := w.login(galgo.ClientID{2})
			if !ok {
				t.Fatal(w.failed)
			}
			w.engine.Metadata(metadata.Request{
				Operation: schema.OperationPurgeTopic, Client: other.id, Session: other.epoch, Request: 1, Body: topicBody("t"),
			}, func(metadata.Response) { done() })
			for len(w.loops[1].posts) == 0 { // until the purge is committed
				w.turn(0)
				w.work(0, sched.QueueLog)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			w, c := openWithTopic(t, healthy(), 1)
			if !script[4].run(w, c) { // the group has a log
				t.Fatal(w.failed)
			}
			ended := 0
			begin(w, c, func() { ended++ })
			w.turn(1)
			release := w.hold(1, sched.QueueLog)
			if !c.call(w, schema.OperationDeleteTopic, topicBody("t")) {
				t.Fatalf("delete: %v", w.failed)
			}
			release()
			w.settle()
			if ended != 1 || w.failed != nil {
				t.Fatalf("answered %d times (%v)", ended, w.failed)
			}
			if !c.createTopic(w, "t", 1) || !sending(0, "new")(w, c) {
				t.Fatalf("the next topic: %v", w.failed)
			}
			again, err := open(t, w.disk.(*memdisk.Disk).PowerLoss(nil), worldConfig(), 2, 2_000_000)
			if err != nil {
				t.Fatal(err)
			}
			if got, err := again.poll(again.group("s", "t", 0), 0); err != nil || !slices.Equal(got, []string{"new"}) {
				t.Fatalf("after a restart: %q, %v", got, err)
			}
		})
	}
}

// Making a partition's group that exists already changes nothing, before and after a restart.
func TestGroupsAreMadeOnce(t *testing.T) {
	d := healthy()
	w, c := openWithTopic(t, d, 1)
	const topics = 200
	again := func(w *world) {
		var changes []metadata.Change
		for p := range w.engine.View().AllPartitions() {
			changes = append(changes, metadata.Change{Kind: metadata.GroupCreated, Stream: p.Stream, Topic: p.Topic, Partition: p.ID, Group: p.Group})
		}
		if !w.run(func(done func()) { w.engine.applyChanges(w.engine.View(), changes, done) }) {
			t.Fatal(w.failed)
		}
	}
	for i := range topics {
		name := fmt.Sprintf("topic %d", i)
		if !c.createTopic(w, name, 1) {
			t.Fatalf("%s: %v", name, w.failed)
		}
		if r, ok := w.send(w.group("s", name, 0), galgo.ClientID{}, 0, name); !ok || r.Base != 0 {
			t.Fatalf("%s: %+v", name, r)
		}
		if i == topics/2 {
			again(w)
			var err error
			if w, err = open(t, d.Kill(), worldConfig(), 2, 2_000_000); err != nil {
				t.Fatal(err)
			}
			d = w.disk.(*memdisk.Disk)
			again(w)
		}
	}
	if !w.checkpoint() {
		t.Fatal(w.failed)
	}
	again(w)
	for i := range topics {
		name := fmt.Sprintf("topic %d", i)
		group := w.group("s", name, 0)
		if r, ok := w.send(group, galgo.ClientID{}, 0, "second"); !ok || r.Base != 1 {
			t.Fatalf("%s: the second send is at %+v", name, r)
		}
		if got, err := w.poll(group, 0); err != nil || !slices.Equal(got, []string{name, "second"}) {
			t.Fatalf("%s: %q, %v", name, got, err)
		}
	}
}

// A purge, ten sends and a checkpoint are cut short at each disk call, by a kill and by a power
// loss. Messages acknowledged after the purge survive, the purge is not applied to them again, and
// after the next checkpoint no file from before the purge is left.
func TestPurgeCutAtEachDiskCall(t *testing.T) {
	testenv.Long(t)
	life := func(d *memdisk.Disk) (purged bool, acked []string) {
		w, err := open(t, d, worldConfig(), 1, 1_000_000)
		if err != nil {
			return false, nil
		}
		c := &scriptClient{}
		for _, s := range script[:4] {
			if !s.run(w, c) {
				return false, nil
			}
		}
		for range 3 {
			if !sending(0, big("old", 200<<10))(w, c) {
				return false, nil
			}
		}
		if !w.checkpoint() || !c.call(w, schema.OperationPurgeTopic, topicBody("t")) {
			return false, nil
		}
		for i := range 10 {
			if !sending(0, fmt.Sprint("new", i))(w, c) {
				return true, acked
			}
			acked = append(acked, fmt.Sprint("new", i))
		}
		w.checkpoint()
		return true, acked
	}
	for k := 60; ; k++ {
		d := memdisk.New(memdisk.Options{CrashAt: k, Rand: rand.New(rand.NewPCG(uint64(k), 4))})
		purged, acked := life(d)
		for what, after := range map[string]*memdisk.Disk{"kill": d.Kill(), "power loss": d.PowerLoss(rand.New(rand.NewPCG(uint64(k), 5)))} {
			w, err := open(t, after, worldConfig(), 2, 2_000_000)
			if err != nil {
				t.Fatalf("%s at call %d: %v", what, k, err)
			}
			group := w.group("s", "t", 0)
			if !purged || group == 0 {
				continue
			}
			got, err := w.poll(group, 0)
			if err != nil || len(got) < len(acked) || !slices.Equal(got[:len(acked)], acked) || len(got) > len(acked)+1 {
				t.Fatalf("%s at call %d: %q, %v; %d were acknowledged since the purge", what, k, got, err, len(acked))
			}
			if !sending(0, "last")(w, nil) || !w.checkpoint() {
				t.Fatalf("%s at call %d: %v", what, k, w.failed)
			}
			for _, name := range filesOf(after, segment.Dir(group), ".log") {
				if !strings.Contains(name, "/00000000000000000001-") {
					t.Fatalf("%s at call %d: %s of the old life is still there", what, k, name)
				}
			}
		}
		if d.Calls() < k {
			return
		}
	}
}

// A node is killed when a purge is in the log of the metadata, but not yet in that of the
// partition. When the client repeats the request, the answer waits for the purge. Otherwise the
// purge would remove what the client sends next.
func TestPurgeIsNotAnsweredAgainBeforeItHappens(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	w, err := open(t, d, worldConfig(), 1, 1_000_000)
	if err != nil {
		t.Fatal(err)
	}
	c := &scriptClient{}
	for _, s := range script[:5] { // up to the first send
		if !s.run(w, c) {
			t.Fatalf("step %q", s.name)
		}
	}
	group := w.group("s", "t", 0)
	body := schema.TopicRequest{Stream: galgo.NamedID("s"), Topic: galgo.NamedID("t")}.Append(nil)
	purge := metadata.Request{Operation: schema.OperationPurgeTopic, Client: c.admin.id, Session: c.admin.epoch, Request: c.admin.request + 1, Body: body}
	w.engine.Metadata(purge, func(metadata.Response) { t.Error("answered although the partition's loop stands still") })
	w.metadataAlone()
	if p, ok := w.engine.View().PartitionOf(group); !ok || p.PurgeGeneration != 1 {
		t.Fatalf("the metadata has %+v", p)
	}

	w, err = start(t, d.Kill(), worldConfig(), 2, 2_000_000)
	if err != nil {
		t.Fatal(err)
	}
	answers := 0
	ask := func() {
		w.engine.Metadata(purge, func(r metadata.Response) {
			if r.Outcome == metadata.OutcomeResult && r.Code == galgo.CodeTransientNotCommitted {
				return
			}
			answers++
			var plan partition.Plan
			if code := w.engine.data[0].Poll(vsr.GroupID(group), partition.PollRequest{Strategy: galgo.FromOffset(0), Count: 9}, &plan); code != galgo.CodeOK {
				t.Errorf("poll: %v", code)
			}
			if got, err := payloadsOf(&plan, 0); err != nil || len(got) > 0 {
				t.Errorf("the purge is answered (%v), and %v are still there (%v)", r.Outcome, got, err)
			}
		})
	}
	ask()
	w.metadataAlone()
	w.settle()
	ask()
	w.settle()
	if answers == 0 {
		t.Error("no answer")
	}
}

// Topics are deleted while their segments roll and are written. That is never reported as a disk
// failure, and all their files are removed.
//
// It fails if the files are removed while a job of the group is running.
func TestDeleteWhileRolling(t *testing.T) {
	testenv.Long(t)
	d := healthy()
	w, c := openWithTopic(t, d, 1)
	s := newSender(w)
	for round := range 100 {
		if !c.createTopic(w, "rolling", 1) {
			t.Fatalf("round %d: create: %v", round, w.failed)
		}
		group := w.group("s", "rolling", 0)
		for range 3 { // two of them fill a segment
			w.engine.Send(partition.SendRequest{Group: group, Batch: batchOf(big("r", 600<<10))}, func(partition.SendReply) { s.ended++ })
			s.begun++
			for range w.rng.IntN(6) {
				w.step()
			}
		}
		if round%3 == 0 {
			w.loops[1].Post(func() { w.engine.data[0].Checkpoint(func(error) {}) })
		}
		for range w.rng.IntN(6) {
			w.step()
		}
		if !c.call(w, schema.OperationDeleteTopic, topicBody("rolling")) {
			t.Fatalf("round %d: delete: %v", round, w.failed)
		}
		if left := filesOf(d, segment.Dir(group), ""); len(left) > 0 {
			t.Fatalf("round %d: %v are left", round, left)
		}
	}
	if s.ended != s.begun {
		t.Errorf("%d of %d sends have ended", s.ended, s.begun)
	}
	again, err := open(t, d.PowerLoss(nil), worldConfig(), 2, 2_000_000)
	if err != nil {
		t.Fatal(err)
	}
	if r, ok := again.send(again.group("s", "t", 0), galgo.ClientID{}, 0, "on"); !ok || r.Code != galgo.CodeOK {
		t.Errorf("send after the restart: %+v", r)
	}
}
