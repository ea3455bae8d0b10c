package data

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"galgo/internal/replica"
	"galgo/internal/shard"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/segment"
	"galgo/internal/storage/space"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// fetchRig is replica 0 of three, which fetches the checkpoint of sourceOfOne from replica 1.
type fetchRig struct {
	*Shard
	exec      *manual
	network   *sent
	offer     vsr.Offer
	bytes     []byte
	free      uint64
	beforeJob func()
	third     func(vsr.Range) vsr.Range // the response of replica 2 to request_sum
}

func newFetchRig(t *testing.T) *fetchRig {
	r := &fetchRig{network: &sent{}, free: 1 << 30, third: func(q vsr.Range) vsr.Range { return vsr.Range{Question: q.Question} }}
	r.offer, r.bytes = sourceOfOne(t)
	r.Shard, r.exec = newData(t, memdisk.New(memdisk.Options{}), func(c *Config) {
		c.Replication = replica.Replication{Founders: 3, Peers: peersOf(0, 3), Boot: 1, Network: r.network}
		c.Transfers, c.TransferWindow = shard.NewTransferMeter(c.Clock, 0), 1<<20
		c.Space = space.New(space.Options{Free: func() (uint64, uint64, error) { return r.free, 2000, nil }})
	})
	r.Create(clusterSpec(1))
	return r
}

// fetch runs one transfer as far as it gets, and returns the kinds of the messages that it has sent.
func (r *fetchRig) fetch() (kinds []vsr.MessageKind) {
	g := r.groups.byID[1]
	g.replica.Core().TakeCheckpoint(1)
	g.replica.Touch()
	for r.settle(); len(r.network.messages) > 0; r.settle() {
		q := r.network.messages[0]
		r.network.messages, kinds = r.network.messages[1:], append(kinds, q.Kind)
		m := vsr.Message{From: q.To, Group: 1, Boot: 1, Commit: r.offer.Op, Rest: &vsr.Rest{Offset: q.Offset, Offer: r.offer}}
		switch q.Kind {
		case vsr.MessageRequestOffer:
			m.Kind = vsr.MessageOffer
		case vsr.MessageRequestChunk:
			m.Kind, m.Data = vsr.MessageChunk, r.bytes[q.Offset:][:q.Length]
		case vsr.MessageRequestSum:
			m.Kind, m.Range = vsr.MessageSum, r.third(q.Range)
		default:
			continue
		}
		r.Deliver(membership.Frame{Message: m})
	}
	return kinds
}

func (r *fetchRig) settle() {
	for range 2 { // a fetch starts in the turn after its offer
		for r.Turn(); len(r.exec.jobs) > 0; r.Turn() {
			if r.beforeJob != nil {
				r.beforeJob()
			}
			r.exec.run(0)
		}
	}
}

func (r *fetchRig) wantNothingStored(t *testing.T) {
	t.Helper()
	wantMessages(t, r.Shard, 1, 0)
	for _, name := range r.cfg.Disk.(*memdisk.Disk).Names() {
		if strings.HasPrefix(name, segment.Dir(1)+"/") {
			t.Errorf("%s was written", name)
		}
	}
}

// A batch with valid checksums is not copied if a third replica has another, and both are told.
func TestFetchComparesWithTheThirdReplica(t *testing.T) {
	r := newFetchRig(t)
	r.third = func(q vsr.Range) vsr.Range { return vsr.Range{Question: q.Question, End: q.End, Sum: [16]byte{1}} }
	if kinds := r.fetch(); !slices.Contains(kinds, vsr.MessageRecheck) {
		t.Errorf("it has sent %v", kinds)
	}
	r.wantNothingStored(t)
}

// The VSR core gives up its transfer when it enters an epoch. A fetch that went on would get in the way of the next one.
func TestAFetchEndsWithItsTransfer(t *testing.T) {
	r := newFetchRig(t)
	r.cfg.Transfers.SetLimit(1)
	r.cfg.Transfers.Allow(1 << 20)
	r.fetch()
	g, before := r.groups.byID[1], len(r.fetcher.running)
	g.replica.Core().TransferFailed(r.offer)
	g.replica.Touch()
	if r.settle(); before != 1 || len(r.fetcher.running) != 0 {
		t.Errorf("%d of %d fetches go on", len(r.fetcher.running), before)
	}
}

func TestAnOfferedMembershipHasAChecksum(t *testing.T) {
	offer, b := sourceOfOne(t)
	c, _ := decoded(b, spec(1), offer)
	plain := len(encodeOffered(c.row))
	c.row.membership = &vsr.Membership{Epoch: 1, Op: 1, View: 3, Members: []vsr.Member{{Node: 3, ID: 9}}}
	b = encodeOffered(c.row)
	for _, intact := range [][]byte{b, slices.Concat(b[:plain], make([]byte, 8), b[plain+8:])} { // Earlier releases send none.
		if got, err := decodeOffered(intact, spec(1)); err != nil || got.row.memberID != 0 {
			t.Fatalf("member id %d; %v", got.row.memberID, err)
		}
	}
	for bit := 8 * plain; bit < 8*len(b); bit++ {
		flipped := slices.Clone(b)
		flipped[bit/8] ^= 1 << (bit % 8)
		if _, err := decodeOffered(flipped, spec(1)); err == nil {
			t.Errorf("a flip of bit %d is not noticed", bit)
		}
	}
}

func TestFetchStoresNoCorruptBatch(t *testing.T) {
	r := newFetchRig(t)
	c, _ := decoded(r.bytes, spec(1), r.offer)
	r.bytes[c.files+c.Segments[0].Size-1] ^= 1
	r.fetch()
	r.wantNothingStored(t)
	r.bytes[c.files+c.Segments[0].Size-1] ^= 1
	r.fetch()
	wantMessages(t, r.Shard, 1, 2)
}

func TestFetchWaitsForDiskSpace(t *testing.T) {
	r := newFetchRig(t)
	r.free = 700 // enough for the batches, but not for a twentieth of the disk as well
	r.fetch()
	r.wantNothingStored(t)
	if s := r.cfg.Transfers.Status(); s.NoSpace != 1 || s.Left == 0 || s.Left > 700 {
		t.Errorf("the status is %+v", s)
	}
	if s, _ := r.Status(1); !s.NoSpace {
		t.Error("between two fetches, the status of the group does not say that it lacks space")
	}
	r.free = 1000
	for r.groups.byID[1].replica.Core().Transferring() {
		r.host.Retries().Tick()
	}
	r.fetch()
	wantMessages(t, r.Shard, 1, 2)
	if s := r.cfg.Transfers.Status(); s.NoSpace != 0 || s.Left != 0 || s.Done == 0 {
		t.Errorf("the status is %+v", s)
	}
}

func TestFetchLeavesRoomForTheOthers(t *testing.T) {
	r := newFetchRig(t)
	r.free = 1000
	other, claimed := r.cfg.Space.NewClaim(space.Copying), uint64(0)
	if other.Take(300) != nil {
		t.Fatal("the other transfer does not fit")
	}
	r.fetch()
	r.wantNothingStored(t)
	other.End()
	for r.groups.byID[1].replica.Core().Transferring() {
		r.host.Retries().Tick()
	}
	r.beforeJob = func() { claimed = max(claimed, other.Others()) }
	r.fetch()
	wantMessages(t, r.Shard, 1, 2)
	if claimed == 0 || other.Others() != 0 {
		t.Errorf("it has claimed %d bytes, and keeps %d", claimed, other.Others())
	}
}

// The third replica cannot confirm a run when it arrives, and contradicts it before the installation.
func TestFetchComparesUnconfirmedBytesAgain(t *testing.T) {
	r, requests := newFetchRig(t), 0
	r.third = func(q vsr.Range) vsr.Range {
		if requests++; requests == 1 {
			return vsr.Range{Question: q.Question}
		}
		return vsr.Range{Question: q.Question, End: q.End, Sum: [16]byte{1}}
	}
	r.fetch()
	wantMessages(t, r.Shard, 1, 0)
	for _, name := range r.cfg.Disk.(*memdisk.Disk).Names() {
		if strings.Contains(name, ".log") {
			t.Errorf("%s is kept", name)
		}
	}
}

// What an earlier release has fetched may be the reason why the disk has no room.
func TestFetchRemovesTheStagingOfAnEarlierRelease(t *testing.T) {
	r := newFetchRig(t)
	old := stage(t, r.cfg.Disk, 1, r.offer, r.bytes)
	r.free = 0
	r.fetch()
	if r.cfg.Disk.(*memdisk.Disk).Bytes(old.DataFile()) != nil {
		t.Error("it is kept")
	}
}

// The links of a node that stops may break before its event loop ends, and the jobs that are queued then do not run.
func TestStopKeepsWhatAnEndedFetchHasStaged(t *testing.T) {
	r := newFetchRig(t)
	r.offer, r.bytes = sourceOf(t, slices.Repeat([]int{vsr.ChunkMax / 4}, 16)...)
	r.beforeJob = func() {
		if r.cfg.Transfers.Status().Done > 0 {
			r.LinkDown(1)
			r.exec.jobs = []func(){func() {}}
		}
	}
	r.fetch()
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	want := fmt.Sprintf(".log.0-%d.staged", r.cfg.Transfers.Status().Done)
	if names := r.cfg.Disk.(*memdisk.Disk).Names(); !slices.ContainsFunc(names, func(name string) bool { return strings.HasSuffix(name, want) }) {
		t.Errorf("none of %v ends with %s", names, want)
	}
}

// After FinishInstalls and a checkpoint no installation is left, whenever the stop comes.
func TestStopLeavesNoInstallation(t *testing.T) {
	for jobs, installed := 0, false; !installed; jobs++ {
		r, stopped := newFetchRig(t), false
		left := jobs
		r.beforeJob = func() {
			if left--; left == -1 {
				r.FinishInstalls(func() { r.Checkpoint(func(error) { r.Checkpoint(func(error) { stopped = r.wantNoInstallation(t) }) }) })
			}
		}
		r.fetch()
		if installed = left >= 0; !installed && !stopped {
			t.Fatalf("a stop before job %d does not end", jobs)
		}
	}
}

func (r *fetchRig) wantNoInstallation(t *testing.T) bool {
	if g := r.groups.byID[1]; g.install.active || g.install.unsaved != 0 {
		t.Errorf("left is %+v", g.install)
	}
	return true
}

// The rate limit holds back only the bytes of the first offer, and none while the cluster has no quorum
// without this node.
func TestRateLimitHasExceptions(t *testing.T) {
	r := newFetchRig(t)
	r.cfg.Transfers.SetLimit(1)
	r.cfg.Transfers.Allow(1 << 20) // the clock stands still, so this is all
	r.fetch()
	r.wantNothingStored(t)
	r.peers.silent = membership.SetOf(2)
	for range r.cfg.Timing.Transfer() {
		r.fetcher.tick()
	}
	r.fetch()
	wantMessages(t, r.Shard, 1, 2)

	r.peers.silent = membership.NodeSet{}
	r.fetcher.tick()
	source, exec := newData(t, memdisk.New(memdisk.Options{}), nil)
	source.Create(spec(1))
	for _, size := range []int{10, 20, 30} {
		stored(t, source, exec, 1, size)
	}
	if err := checkpointed(t, source, exec); err != nil {
		t.Fatal(err)
	}
	r.offer, r.bytes = offerOf(t, source, 1)
	r.fetch()
	wantMessages(t, r.Shard, 1, 3)
}

// A replica that was behind counts as current only from its next tick. If the group quiesced before that, it got no further
// turn, so the node reported a transfer and kept its staged files until the next write.
func TestCatchUpEndsInAnIdleGroup(t *testing.T) {
	c := newIdleCluster(t, 1)
	backup := c.shards[0]
	g := backup.groups.byID[1]
	g.replica.Core().Freeze(true)
	c.shards[1].store(1, 10)
	c.run(2 * idleElection)
	g.install.leftovers = true
	c.lost = func(m *vsr.Message) bool {
		if m.Kind == vsr.MessageQuiesce && m.To == 0 {
			g.replica.Core().Freeze(false)
			g.replica.Touch()
			drive(backup, c.execs[0])
		}
		return false
	}
	if c.run(2 * idleElection); !g.caughtUp() || g.install.leftovers {
		t.Errorf("caught up: %v, keeps staged files: %v", g.caughtUp(), g.install.leftovers)
	}
}
