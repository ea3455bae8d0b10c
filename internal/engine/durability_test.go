package engine

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/config"
	"galgo/internal/message/codec"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/replica/sched"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/segment"
	"galgo/internal/testutil/testenv"
)

// A topic with durability memory may lose acknowledged messages in a power loss, but only from the
// end. The node always starts again: also when segments reached the disk before the log, when a
// checkpoint was being taken, and right after a start from a checkpoint.
//
// It fails if a segment is written before the log has synced the first op of the group, or the
// first op above its last checkpoint.
func TestMemoryTopicSurvivesPowerLossAnywhere(t *testing.T) {
	testenv.Long(t)
	c := worldConfig()
	c.Partition.Durability = config.DurabilityMemory
	fresh := healthy()
	inMemory(t, fresh, c)
	checkpointed := fresh.Clone()
	w, err := open(t, checkpointed, c, 1, 1_500_000)
	if err != nil {
		t.Fatal(err)
	}
	before := w.sendAround(0, 2)
	w.settle()
	if !w.checkpoint() {
		t.Fatal(w.failed)
	}
	if err := w.close(); err != nil {
		t.Fatal(err)
	}
	for name, start := range map[string]struct {
		disk *memdisk.Disk
		sent []string
	}{"new": {fresh, nil}, "after a checkpoint": {checkpointed, before}} {
		t.Run(name, func(t *testing.T) {
			for k := 1; ; k++ {
				d := &crashingDisk{Disk: start.disk.Clone(), left: k}
				sent := slices.Clone(start.sent)
				if w, err := open(t, d, c, uint64(k), 2_000_000); err == nil {
					sent = append(sent, w.sendAround(len(sent), 6)...)
				}
				for mixture := range mixtures {
					after := d.Disk.(*memdisk.Disk).PowerLoss(rand.New(rand.NewPCG(uint64(k), uint64(100+mixture))))
					w, err := open(t, after, c, 3, 3_000_000)
					if err != nil {
						t.Fatalf("power loss at disk call %d: the start refuses a healthy disk: %v", k, err)
					}
					got, err := w.poll(w.group("s", "t", 0), 0)
					if err != nil || len(got) < len(start.sent) || len(got) > len(sent) || !slices.Equal(got, sent[:len(got)]) {
						t.Fatalf("power loss at disk call %d: %q, %v; want the first ones of %q, %d at least", k, got, err, sent, len(start.sent))
					}
					goesOn(t, w, k)
				}
				if !d.dead {
					return
				}
			}
		})
	}
}

// inMemory makes a topic of two partitions that write every second message to their segments.
func inMemory(t *testing.T, d *memdisk.Disk, c config.Config) {
	t.Helper()
	w, err := open(t, d, c, 1, 1_000_000)
	if err != nil {
		t.Fatal(err)
	}
	m := &scriptClient{}
	for _, s := range script[:3] {
		if !s.run(w, m) {
			t.Fatal(w.failed)
		}
	}
	options, err := codec.NewOptions([]galgo.Header{{Key: galgo.StringValue(galgo.OptionMessagesRequiredToSave), Value: galgo.Uint32Value(2)}})
	if err != nil {
		t.Fatal(err)
	}
	body := schema.CreateTopicRequest{Stream: galgo.NamedID("s"), Partitions: 2, Name: "t", Options: options}.Append(nil)
	if !m.call(w, schema.OperationCreateTopic, body) {
		t.Fatal(w.failed)
	}
}

// sendAround sends to both partitions, with checkpoints in between, while no time passes, so that
// no tick marks the log. It returns what partition 0 was sent.
func (w *world) sendAround(from, rounds int) (sent []string) {
	for round := range rounds {
		for range 3 {
			payload := fmt.Sprint("m", from+len(sent))
			sent = append(sent, payload)
			for p := range uint32(2) {
				w.engine.Send(partition.SendRequest{Group: w.group("s", "t", p), Batch: batchOf(payload)}, func(partition.SendReply) {})
			}
			for range 4 {
				w.step()
			}
		}
		if round%2 == 1 {
			w.loops[1].Post(func() { w.engine.data[0].Checkpoint(func(error) {}) })
		}
		for range 10 {
			w.step()
		}
	}
	return sent
}

// The partition log is replaced by a copy from just after a checkpoint. The copy lacks operations
// whose messages are in the segments since. Those were acknowledged, so the start refuses the
// directory instead of cutting the segments.
//
// It fails if a start says that the log covers more of a segment than it does.
func TestSegmentsAheadOfAnOlderLogAreNotCut(t *testing.T) {
	d := healthy()
	w, c := openWithTopic(t, d, 1)
	if !sending(0, "covered")(w, c) || !w.checkpoint() {
		t.Fatal(w.failed)
	}
	if err := w.close(); err != nil {
		t.Fatal(err)
	}
	older := d.Clone()
	w, err := open(t, d, worldConfig(), 2, 2_000_000)
	if err != nil {
		t.Fatal(err)
	}
	for range 2 { // together large enough to be written to a segment
		if !sending(0, big("n", 600<<10))(w, c) {
			t.Fatal(w.failed)
		}
	}
	for _, name := range filesOf(d, "shards/0/wal", "") {
		d.Delete(name)
	}
	for _, name := range filesOf(older, "shards/0/wal", ".wal") {
		d.Put(name, older.Bytes(name))
	}
	_, err = open(t, d, worldConfig(), 3, 3_000_000)
	if !errors.Is(err, segment.ErrUnexplained) || !strings.Contains(err.Error(), "groups/") {
		t.Errorf("got %v, want a refusal that names the segment", err)
	}
}

// A client repeats a request that the metadata has committed and the shards have not carried out
// yet. The repeated request is answered only when they have.
func TestRepeatedRequestWaitsForTheShards(t *testing.T) {
	w, c := openWithTopic(t, healthy(), 1)
	if !sending(0, "old")(w, c) {
		t.Fatal(w.failed)
	}
	answers := map[string]metadata.Response{}
	c.admin.request++
	purge := metadata.Request{
		Operation: schema.OperationPurgeTopic, Client: c.admin.id, Session: c.admin.epoch, Request: c.admin.request, Body: topicBody("t"),
	}
	w.engine.Metadata(purge, func(r metadata.Response) { answers["first"] = r })
	for len(w.loops[1].posts) == 0 { // until the operation is committed
		w.turn(0)
		w.work(0, sched.QueueLog)
	}
	w.engine.Metadata(purge, func(r metadata.Response) { answers["repeated"] = r })
	w.turn(0)
	if r := answers["repeated"]; len(answers) != 1 || r.Outcome != metadata.OutcomeResult || r.Code != galgo.CodeTransientNotCommitted {
		t.Errorf("answers before the purge: %+v", answers)
	}
	w.settle()
	w.engine.Metadata(purge, func(r metadata.Response) { answers["again"] = r })
	w.settle()
	for _, when := range []string{"first", "again"} {
		if r := answers[when]; r.Outcome != metadata.OutcomeReply || r.Op != answers["first"].Op {
			t.Errorf("%s: %+v", when, r)
		}
	}
	if got, err := w.poll(w.group("s", "t", 0), 0); err != nil || len(got) != 0 {
		t.Errorf("after the purge: %q, %v", got, err)
	}
}

// After a start or a snapshot, the node does not know which changes its shards still lack. The client table already has
// their responses.
func TestClientTableWaitsForTheShards(t *testing.T) {
	w, c := openWithTopic(t, healthy(), 1)
	c.admin.request++
	purge := func() (response metadata.Response) {
		w.engine.Metadata(metadata.Request{
			Operation: schema.OperationPurgeTopic, Client: c.admin.id, Session: c.admin.epoch, Request: c.admin.request, Body: topicBody("t"),
		}, func(r metadata.Response) { response = r })
		w.settle()
		return response
	}
	first := purge()
	made, deleted := w.engine.meta.Hold()
	for _, step := range []struct {
		lacks  string
		finish func()
	}{{"groups", made}, {"purges", deleted}} {
		if r := purge(); r.Outcome != metadata.OutcomeResult || r.Code != galgo.CodeTransientNotCommitted {
			t.Errorf("while a shard lacks its %s, a retry gets %+v", step.lacks, r)
		}
		step.finish()
	}
	if r := purge(); r.Outcome != metadata.OutcomeReply || r.Op != first.Op {
		t.Errorf("afterwards a retry gets %+v, and the first attempt got %+v", r, first)
	}
}

// Calls that were accepted before the disk was found full are answered when there is room again,
// whatever else their groups do meanwhile.
func TestCallsThatMeetAFullDiskAreAnswered(t *testing.T) {
	for name, begin := range map[string]func(w *world, c *scriptClient) (answered func() bool){
		"send": func(w *world, c *scriptClient) func() bool {
			s := newSender(w)
			s.send(w.group("s", "t", 1))
			return func() bool { return s.ended == 1 }
		},
		"purge": func(w *world, c *scriptClient) func() bool {
			answered := w.submit(c.admin, schema.OperationPurgeTopic, topicBody("t"))
			for len(w.loops[1].posts) == 0 {
				w.turn(0)
				for lane := range w.loops[0].jobs {
					w.work(0, sched.Queue(lane))
				}
			}
			return func() bool { return *answered }
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := healthy()
			w, c := openWithTopic(t, d, 1)
			large := newSender(w)
			large.sendAll(w.group("s", "t", 0), big("x", 70<<10)) // needs a new log file
			w.turn(1)
			d.Inject(memdisk.Fault{Class: memdisk.NoSpace, Times: memdisk.Forever, Match: func(name string) bool { return strings.HasPrefix(name, "shards/") }})
			answered := begin(w, c)
			w.work(1, sched.QueueLog) // the shard learns that the disk is full after it has accepted the call
			w.turn(1)
			d.ClearFaults()
			w.patience = 300
			w.settle()
			if !answered() || large.ended != 1 || w.failed != nil {
				t.Fatalf("answered %v, the large one %d times (%v)", answered(), large.ended, w.failed)
			}
		})
	}
}
