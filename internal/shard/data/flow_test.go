package data

import (
	"slices"
	"testing"

	"galgo"
	"galgo/internal/partition"
	"galgo/internal/replica/sched"
	"galgo/internal/shard"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// slowedCluster returns a cluster and the primary of its group, which slows its producers for node 0.
func slowedCluster(t *testing.T) (*idleCluster, *Shard) {
	c := newIdleCluster(t, 1)
	d := c.shards[1]
	g := d.groups.byID[1]
	for c.stopped[0] = true; !g.replica.Flow.Limited(); c.run(1) {
		head := g.replica.Core().Head()
		if d.store(1, 10); c.now > 1000 {
			t.Fatal("the producers are not slowed")
		}
		d.Deliver(membership.NewFrame(0, 1, vsr.Message{Kind: vsr.MessageRequestHeaders, Group: 1, Boot: 1, Commit: head / 4, Low: head/4 + 1, Op: head/4 + 1, Identity: vsr.Identity{1}}))
	}
	return c, d
}

func TestOnlySendsAreHeldBack(t *testing.T) {
	c, d := slowedCluster(t)
	var committed []byte
	commit := func(client byte) {
		req, store := partition.WriteHeader{Group: 1, Client: galgo.ClientID{client}}, partition.StoreOffset{Kind: galgo.ConsumerSingle, Key: uint32(client)}
		d.StoreOffset(req, store, nil, func(r partition.OffsetReply) {
			if committed = append(committed, client); r.Code != galgo.CodeOK && client < 3 {
				t.Errorf("the commit of client %d: %v", client, r.Code)
			}
		})
	}
	for range d.groups.queueMax {
		d.Send(partition.SendRequest{Group: 1, Client: galgo.ClientID{1}, Batch: record(10)}, func(partition.SendReply) {})
	}
	commit(1) // It follows the sends of its client.
	commit(2)
	d.Purge(1, 1, func() {})
	commit(3) // It follows the purge.
	if c.run(2); !slices.Equal(committed, []byte{2}) {
		t.Errorf("the clients %v have a response while sends are held back, want only 2", committed)
	}
	if c.run(600); len(committed) != 3 {
		t.Errorf("the clients %v have a response in the end", committed)
	}
}

func TestPassThatYieldsToASlowReplicaFreesItsTurn(t *testing.T) {
	c, d := slowedCluster(t)
	g := d.groups.byID[1]
	d.cfg.Cleaners = new(shard.CleanerQueues)
	d.cfg.Post = func(f func()) bool {
		c.execs[1].jobs = append(c.execs[1].jobs, f)
		return true
	}
	g.limits.rule, g.cleaning.kinds[0].long = partition.Retention{Compaction: partition.Compaction{Enabled: true}, RollBytes: 1}, true
	d.store(1, 10)
	c.run(20)
	free := false
	d.cfg.Cleaners.Long.Enter(func() { free = true })
	if !free || g.cleaning.wait.tries == 0 {
		t.Errorf("another shard gets the turn: %t; %d passes have yielded", free, g.cleaning.wait.tries)
	}
}

func TestReviewThatHasRestartedTombstonesDoesNotYield(t *testing.T) {
	_, d := slowedCluster(t)
	g := d.groups.byID[1]
	d.cfg.Cleaners = new(shard.CleanerQueues)
	p := newCleaning(d.cleaner, &d.cleaner.long, g, partition.Cleaning{Kind: partition.Reviews}, partition.Compaction{})
	for _, p.restarted = range []bool{false, true} {
		if yields := p.yieldsToSlowReplica(); yields == p.restarted {
			t.Errorf("restarted: %t, yields: %t", p.restarted, yields)
		}
	}
}

// spentBudget returns a budget that allows no more work, because its clock stands still.
func spentBudget() *sched.Budget {
	b := sched.NewBudget(stillClock{})
	b.Spend(20 << 20)
	b.NoteSlowWrite()
	b.Spend(20 << 20)
	return b
}

func TestPassAwaitsTheBudgetUntilItsPartitionHasDoubled(t *testing.T) {
	s := newCompactedShard(t)
	s.cfg.Background = spentBudget()
	if s.retain(); s.Stats().Cleaner.Passes > 0 {
		t.Fatal("a pass has not waited")
	}
	stored(t, s.Shard, s.exec, 1, int(s.Machine(1).Store().Bytes()))
	s.Tick()
	if drive(s.Shard, s.exec); s.Stats().Cleaner.Passes == 0 {
		t.Error("the pass still waits")
	}
}

func TestOnlyTheFirstTransferAwaitsTheBudget(t *testing.T) {
	fr := fetcher{cfg: new(Config), meter: shard.NewTransferMeter(stillClock{}, 0), share: sched.Share{Budget: spentBudget()}}
	fr.allow(vsr.ChunkMax, true)
	if first, later := fr.allow(vsr.ChunkMax, true), fr.allow(vsr.ChunkMax, false); first || !later {
		t.Errorf("the first transfer goes on: %t; a later one: %t", first, later)
	}
}

func TestWhatOvertakesAHeldSend(t *testing.T) {
	_, d := slowedCluster(t)
	g, producer := d.groups.sorted[0], galgo.ClientID{1}
	send, commit, end := queuedRequest{kind: sendRequest, client: producer}, queuedRequest{client: galgo.ClientID{2}}, queuedRequest{transactional: true}
	for name, c := range map[string]struct {
		queue []queuedRequest
		want  bool
	}{
		"the end of a transaction":        {[]queuedRequest{send, end}, true},
		"an end behind another's batch":   {[]queuedRequest{{kind: sendRequest, client: producer, transactional: true}, end}, false},
		"forgetting producers":            {[]queuedRequest{send, {kind: lateRequest}}, false},
		"a commit behind that forgetting": {[]queuedRequest{send, {kind: lateRequest}, commit}, true},
		"compaction":                      {[]queuedRequest{send, {kind: bulkRequest}}, false},
	} {
		g.queue = nil
		for _, r := range c.queue {
			d.groups.push(g, r)
		}
		if got := g.selectNext(); got != c.want {
			t.Errorf("%s goes first: %v", name, got)
		}
	}
}
