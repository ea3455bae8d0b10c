package data

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/partition"
	"galgo/internal/replica/sched"
	"galgo/internal/shard"
	"galgo/internal/storage/segment"
	"galgo/internal/sys/buffer"
	"galgo/internal/vsr"
)

// sharingShard is a directShard whose sends may share ops. Its one group begins with the message at offset 0.
type sharingShard struct {
	*directShard
	rule    partition.Retention
	ops     []string
	replies []string
	repairs int      // of batches in memory
	batches [][]byte // of the sends that were stored, without their headers, which a stamp changes
}

func (s *sharingShard) Revision() uint64                         { return 1 }
func (s *sharingShard) Rule(vsr.GroupID) partition.Retention     { return s.rule }
func (s *sharingShard) Unread(vsr.GroupID, uint64) (uint64, int) { return 0, 0 }

func newSharingShard(t *testing.T, group shard.GroupSpec, rule partition.Retention, changes ...func(*Config)) *sharingShard {
	s := &sharingShard{rule: rule}
	names := map[uint8]string{partition.OpSend: "send", partition.OpNone: "none", partition.OpSeal: "seal", partition.OpRaise: "raise", partition.OpStoreOffset: "store"}
	s.directShard = newDirectShardWith(t, func(c *Config) {
		c.Limits = s
		c.Observe = func(p *vsr.Prepare) {
			name := names[p.Operation]
			if p.Operation == partition.OpSends {
				name = fmt.Sprint(p.Request)
			}
			s.ops = append(s.ops, name)
		}
		c.Note = func(text string, args ...any) {
			if strings.Contains(fmt.Sprint(text, args), "was corrupt in memory") {
				s.repairs++
			}
		}
		for _, change := range changes {
			change(c)
		}
	}, group)
	s.ops, s.batches = nil, [][]byte{record(10)[batch.HeaderSize:]}
	return s
}

// offer queues requests for group 1. One without a batch gets a small one that is like no other.
func (s *sharingShard) offer(requests ...partition.SendRequest) {
	for _, req := range requests {
		i := len(s.replies)
		s.replies, req.Group = append(s.replies, "waits"), 1
		if req.Batch == nil {
			req.Batch = record(100 + i)
		}
		frames := slices.Clone(req.Batch[batch.HeaderSize:])
		s.Send(req, func(r partition.SendReply) {
			s.replies[i] = map[galgo.Code]string{galgo.CodeOK: fmt.Sprint(r.Base), partition.CodeGap: "gap", partition.CodeFenced: "fenced"}[r.Code]
			if r.Code == galgo.CodeOK && r.Base == uint64(len(s.batches)) {
				s.batches = append(s.batches, frames)
			}
			if req.Borrowed {
				clear(req.Batch)
			}
		})
	}
}

func plainSends(n int) []partition.SendRequest { return make([]partition.SendRequest, n) }

func sequenced(producer uint64, epoch int16, first int32) partition.SendRequest {
	return partition.SendRequest{Client: partition.NewSequencedProducer(producer).ID, Request: uint64(partition.NewSequence(epoch, first, 1)), Idempotent: true}
}

// want compares the ops and the replies since its last call. A shared op is shown as the number of its batches.
func (s *sharingShard) want(ops, replies string) {
	s.t.Helper()
	s.drive()
	if strings.Join(s.ops, " ") != ops || strings.Join(s.replies, " ") != replies {
		s.t.Fatalf("the ops are %v, and the replies %q; want [%s] and [%s]", s.ops, s.replies, ops, replies)
	}
	s.ops, s.replies = nil, nil
}

// wantStored fails unless the only segment has the acknowledged batches after a checkpoint.
func (s *sharingShard) wantStored() {
	s.t.Helper()
	s.save()
	rest, err := segment.DecryptLog(s.disk.Bytes(firstLog), 1, firstLog, testVault)
	for offset, want := range s.batches {
		var b batch.Batch
		if err == nil {
			b, rest, err = batch.Split(rest)
		}
		if err != nil || b.Validate() != nil || b.BaseOffset() != uint64(offset) || !bytes.Equal(b[batch.HeaderSize:], want) {
			s.t.Fatalf("the segment has a wrong batch at offset %d: %v", offset, err)
		}
	}
}

// restart goes on with what a power loss leaves.
func (s *sharingShard) restart() {
	s.disk.Disk = s.disk.PowerLoss(nil)
	c := *s.sharing.cfg
	var err error
	s.Shard, err = Open(c, s.specs, 1<<20)
	if err != nil {
		s.t.Fatal(err)
	}
	s.ops = nil
}

func TestEachSendOfASharedOpHasItsOwnVerdict(t *testing.T) {
	s := newSharingShard(t, spec(1), partition.Retention{})
	s.offer(sequenced(1, 1, 0), sequenced(2, 0, 0))
	s.want("2", "1 2")
	s.offer(
		sequenced(2, 0, 5), sequenced(1, 1, 1), sequenced(1, 1, 0), sequenced(1, 0, 2), partition.SendRequest{},
		sequenced(1, 1, 1), sequenced(1, 1, 3), sequenced(1, 1, 2), sequenced(2, 0, 1),
	)
	s.holds = func(q sched.Queue) bool { return q == sched.QueueLog }
	s.drive()
	got := strings.Join(s.replies, " ")
	if got != "waits waits 1 waits waits waits waits waits waits" {
		t.Errorf("before the commit the replies are %s, want only that to the retry of a committed batch", got)
	}
	s.release()
	s.want("4", "gap 3 1 fenced 4 3 gap 5 6")
	s.offer(sequenced(1, 1, 9), sequenced(2, 0, 9))
	s.want("none", "gap gap")
	s.offer(sequenced(1, 1, 9), sequenced(2, 0, 2))
	s.want("send", "gap 7")
	s.wantStored()
}

func TestSendsThatArriveDuringAWriteShareTheNextOp(t *testing.T) {
	for _, ends := range []string{"write", "tick"} {
		s := newSharingShard(t, spec(1), partition.Retention{})
		s.holds = func(q sched.Queue) bool { return q == sched.QueueLog }
		for range 4 {
			s.offer(plainSends(1)...)
			s.drive()
		}
		if ends == "tick" {
			s.ticks(1)
			if len(s.groups.byID[1].queue) > 0 {
				t.Error("sends wait beyond a tick")
			}
		}
		s.release()
		s.want("send 3", "1 2 3 4")
	}
}

func TestSharedOpEnds(t *testing.T) {
	small := uint64(len(record(100)))
	inTransaction := sequenced(1, 0, 0)
	inTransaction.Transaction = partition.TransactionProof{Begun: 1, Seen: 1}
	for name, c := range map[string]struct {
		rule  partition.Retention
		third partition.SendRequest
		ops   string
	}{
		"with the queue":   {ops: "5"},
		"at a seal":        {rule: partition.Retention{RollBytes: 3*small + small/2}, ops: "3 seal 2"},
		"at a large batch": {third: partition.SendRequest{Batch: record(partition.SharedBatchMax)}, ops: "2 send 2"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSharingShard(t, spec(1), c.rule)
			s.offer(slices.Insert(plainSends(4), 2, c.third)...)
			s.want(c.ops, "1 2 3 4 5")
		})
	}
}

func TestSharedOpEndsBeforeAnotherRequest(t *testing.T) {
	s := newSharingShard(t, spec(1), partition.Retention{})
	s.offer(plainSends(2)...)
	s.StoreOffset(partition.WriteHeader{Group: 1}, partition.StoreOffset{Kind: galgo.ConsumerSingle}, nil, func(partition.OffsetReply) {})
	s.offer(plainSends(2)...)
	s.want("2 store 2", "1 2 3 4")
}

func TestBorrowedBatchMayBeOverwrittenAfterItsReply(t *testing.T) {
	s := newSharingShard(t, spec(1), partition.Retention{})
	borrowed := partition.SendRequest{Borrowed: true}
	s.offer(borrowed)
	s.want("send", "1")
	s.offer(borrowed, borrowed)
	s.want("2", "2 3")
	s.wantStored()
	if s.repairs > 0 {
		t.Error("a batch has changed in memory")
	}
}

func TestDirectWriteBehindASharedOpInFlight(t *testing.T) {
	s := newSharingShard(t, spec(1), partition.Retention{})
	s.offer(append(plainSends(3), partition.SendRequest{Batch: record(partition.SharedBatchMax)})...)
	s.want("3 send", "1 2 3 4")
	s.wantLog("prepare placed")
	s.restart()
	s.wantStored()
}

func TestRecoveryReplaysSharedOps(t *testing.T) {
	s := newSharingShard(t, spec(1), partition.Retention{})
	sends := []partition.SendRequest{sequenced(1, 0, 0), sequenced(2, 0, 0), sequenced(1, 0, 1)}
	s.offer(sends...)
	s.want("3", "1 2 3")
	for range 2 { // from the log, and then from a checkpoint
		s.restart()
		s.offer(sends...)
		s.want("", "1 2 3")
		s.wantStored()
	}
}

// The transaction is about to be recorded as complete, also if its batch is neither the first nor the last of its op.
func TestSharedOpWithATransactionIsSynced(t *testing.T) {
	s := newSharingShard(t, memorySpec(1), partition.Retention{})
	sends := []partition.SendRequest{{}, sequenced(1, 0, 0), {}}
	sends[1].Transaction = partition.TransactionProof{Begun: 1, Seen: 1}
	s.offer(sends...)
	s.want("3", "1 2 3")
	sends[1].Request = sequenced(1, 0, 1).Request
	s.offer(sends...)
	s.want("3", "4 5 6")
	s.restart()
	wantMessages(t, s.Shard, 1, 7)
}

// Such a batch has no hash of its own, so its checksums must cover each byte.
func TestCorruptBatchOfASharedOpIsReadFromTheLog(t *testing.T) {
	s := newSharingShard(t, spec(1), partition.Retention{})
	for at := range len(record(1)) {
		store := s.groups.byID[1].machine.Store()
		store.Evict(0)
		s.offer(partition.SendRequest{}, partition.SendRequest{Batch: record(1)}, partition.SendRequest{})
		s.want("3", fmt.Sprint(3*at+1, 3*at+2, 3*at+3))
		store.CorruptBatch(1, 8*at+at%8)
		for i := 0; checkpointed(t, s.Shard, &s.now) != nil && i < 100; i++ {
			s.ticks(10)
		}
		if s.repairs != at+1 {
			t.Fatalf("a flipped bit in byte %d is not repaired", at)
		}
	}
	s.wantStored()
}

// Tests poison memory at its last release. The replicas share one prepare here, so that takes the releases of all three.
func TestMemoryOfABatchIsReusedAfterTheLastTail(t *testing.T) {
	c := newIdleCluster(t, 1)
	body, memory := buffer.Join(record(100))
	c.shards[1].Send(partition.SendRequest{Group: 1, Batch: body, Borrowed: true, Memory: memory}, func(partition.SendReply) { memory.Release() })
	c.run(3)
	for i, d := range c.shards {
		err := batch.Batch(body).ValidateStored()
		if err != nil {
			t.Fatalf("while %d tails have the batch: %v", len(c.shards)-i, err)
		}
		g := d.groups.byID[1]
		d.segments.write(g, true)
		drive(d, c.execs[i])
		g.machine.Store().Evict(0)
	}
	if batch.Batch(body).ValidateStored() == nil {
		t.Error("the memory is still held after the batch has left all tails")
	}
}
