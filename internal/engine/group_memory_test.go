package engine

import (
	"math/rand/v2"
	"testing"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/config"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/storage/disk/memdisk"
)

// A power loss may take the newest messages of a topic in memory, and with them the newest offsets
// of a consumer group. Whenever it comes, the stored offset is one that the group has committed,
// or none, and never that of a lost message. So the group misses no message that is sent later,
// and can commit it. An offset beyond the end of the partition is refused.
func TestGroupOffsetsOfATopicInMemory(t *testing.T) {
	c := worldConfig()
	c.Partition.Durability = config.DurabilityMemory
	start := healthy()
	inMemory(t, start, c)
	w, err := open(t, start, c, 1, 1_500_000)
	if err != nil {
		t.Fatal(err)
	}
	creator := signIn(t, w, 9)
	if !creatingGroup(w, creator) || !w.checkpoint() || w.close() != nil {
		t.Fatal(w.failed)
	}
	taken, kept := 0, 0
	for k := 1; ; k++ {
		d := &crashingDisk{Disk: start.Clone(), left: k}
		asked := 0
		if w, err := open(t, d, c, uint64(k), 2_000_000); err == nil {
			asked = commitAround(w, 6)
		}
		for mixture := range mixtures {
			after := d.Disk.(*memdisk.Disk).PowerLoss(rand.New(rand.NewPCG(uint64(k), uint64(200+mixture))))
			w, err := open(t, after, c, 3, 3_000_000)
			if err != nil {
				t.Fatalf("power loss at disk call %d: %v", k, err)
			}
			if goesOnAsGroup(t, w, k, asked) {
				kept++
			} else {
				taken++
			}
		}
		if !d.dead {
			break
		}
	}
	if taken == 0 || kept == 0 {
		t.Errorf("offsets were taken %d times and kept %d times: this tries nothing", taken, kept)
	}
}

// signIn signs a client in.
func signIn(t *testing.T, w *world, client byte) *scriptClient {
	t.Helper()
	s, ok := w.login(galgo.ClientID{client})
	if !ok {
		t.Fatal("no login")
	}
	return &scriptClient{admin: s}
}

// commitAround has a member send, commit and take checkpoints in turn. It returns how many
// messages it sent.
func commitAround(w *world, rounds int) (sent int) {
	s, ok := w.login(galgo.ClientID{2})
	if !ok || !groupStep(schema.OperationJoinConsumerGroup)(w, &scriptClient{admin: s}) {
		return 0
	}
	group := w.group("s", "t", 0)
	for round := range rounds {
		for range 3 {
			w.engine.Send(partition.SendRequest{Group: group, Batch: batchOf("m")}, func(partition.SendReply) {})
			for range 4 {
				w.step()
			}
			w.engine.Write(partition.WriteHeader{Group: group, Member: s.id}, partition.StoreOffset{Kind: galgo.ConsumerGroup, Offset: uint64(sent)}, func(partition.OffsetReply) {})
			sent++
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

// goesOnAsGroup checks which offset of the group is left after a power loss, and that a member
// continues from there. It reports whether an offset is left.
func goesOnAsGroup(t *testing.T, w *world, k, sent int) (kept bool) {
	t.Helper()
	group := w.group("s", "t", 0)
	f, _ := w.engine.Stats(group)
	stored, kept := w.offsetOf(group, galgo.ConsumerGroup, 0)
	if kept && stored >= f.Messages || f.Messages > uint64(sent) {
		t.Fatalf("power loss at disk call %d: offset %d of %d messages, %d were sent", k, stored, f.Messages, sent)
	}
	next := uint64(0)
	if kept {
		next = stored + 1
	}
	c := signIn(t, w, 3)
	if !groupStep(schema.OperationJoinConsumerGroup)(w, c) {
		t.Fatal("no join")
	}
	departed, _ := w.engine.View().DepartureOf(0, 0)
	departed.Seen = c.admin.epoch - 1 // sessions of the former life
	w.metadata(metadata.Request{Operation: schema.OperationDepart, Body: departed.Encode()})
	if r, ok := w.send(group, galgo.ClientID{}, 0, "new"); !ok || r.Base != f.Messages {
		t.Fatalf("power loss at disk call %d: the next message is at %d, want %d", k, r.Base, f.Messages)
	}
	var plan partition.Plan
	req := backend.PollRequest{Group: group, Kind: galgo.ConsumerGroup, Member: c.admin.id, Strategy: galgo.FromNext(), Count: 100, Plan: &plan}
	code := galgo.CodeError
	w.run(func(done func()) {
		w.engine.Poll(req, func(r backend.PollReply) { code, req.Handle = r.Code, r.Handle; done() })
	})
	got, err := payloadsOf(&plan, next)
	if code != galgo.CodeOK || err != nil || uint64(len(got)) != f.Messages+1-next {
		t.Fatalf("power loss at disk call %d: polled %d messages from %d of %d, %v, %v", k, len(got), next, f.Messages+1, code, err)
	}
	w.engine.Polled(req, f.Messages, true)
	for offset, want := range map[uint64]galgo.Code{f.Messages: galgo.CodeOK, f.Messages + 1: galgo.CodeInvalidOffset} {
		if r, ok := w.storeForGroup(group, c.admin.id, 0, offset); !ok || r.Code != want {
			t.Fatalf("power loss at disk call %d: offset %d is answered %v, want %v", k, offset, r.Code, want)
		}
	}
	return kept
}
