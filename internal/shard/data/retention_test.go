package data

import (
	"slices"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/partition"
	"galgo/internal/replica/sched"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/segment"
	"galgo/internal/vsr"
)

// retainAt begins a pass of retention with an expiry of 10.
func retainAt(d *Shard, uptime uint64) {
	d.Retain(func(vsr.GroupID) partition.Retention {
		return partition.Retention{Uptime: uptime, Expiry: 10}
	})
}

func TestNoDirectWriteBehindASealInFlight(t *testing.T) {
	p := newDirectShard(t, spec(1))
	retainAt(p.Shard, 0)
	p.send(bulk)
	retainAt(p.Shard, 10)
	p.send(bulk)
	p.wantLog("placed prepare prepare")
	p.wantAfterStart(p.disk.PowerLoss(nil), 3)
}

func TestSendBeforeASealKeepsTheSegment(t *testing.T) {
	p := newDirectShard(t, spec(1))
	retainAt(p.Shard, 0)
	p.store(1, bulk)
	retainAt(p.Shard, 10)
	p.drive()
	if s := p.groups.byID[1].machine.Store().Manifest().Segments; len(s) != 1 || !s[0].Sealed || s[0].Last != 1 {
		t.Errorf("segments %+v, want a sealed one with both messages", s)
	}
}

func TestManySealsKeepTheBoundOfOpenFiles(t *testing.T) {
	const groups, most = 200, 4
	disk := memdisk.New(memdisk.Options{})
	files := segment.NewFileCache(disk, most)
	exec := &holding{}
	d, _ := newData(t, disk, func(c *Config) { c.Files, c.UnsyncedMax, c.Executor = files, most, exec })
	for id := vsr.GroupID(1); id <= groups; id++ {
		d.Create(spec(id))
		stored(t, d, &exec.now, id, 10)
		if id == groups/2 { // only these have files
			if err := checkpointed(t, d, &exec.now); err != nil {
				t.Fatal(err)
			}
		}
	}
	peak := 0
	exec.holds = func(sched.Queue) bool {
		inUse, _ := files.Open()
		peak = max(peak, inUse)
		return false
	}
	retainAt(d, 0)
	retainAt(d, 10)
	for range dropCheckpointTicks + 1 {
		drive(d, &exec.now)
		d.Tick()
	}
	if left := slices.ContainsFunc(disk.Names(), isSegment); left || peak > 2*(most+1) {
		t.Errorf("%d files were in use, the bound is %d groups; segments are left: %t", peak, most, left)
	}
}

func TestExpiredFilesGoAfterAFailedCheckpoint(t *testing.T) {
	p := newDirectShard(t, spec(1))
	p.disk.Inject(memdisk.Fault{Class: memdisk.Fail, Ops: memdisk.OpCreate, Match: func(n string) bool { return strings.Contains(n, "checkpoint") }})
	for _, uptime := range []uint64{0, 10, 20} {
		retainAt(p.Shard, uptime)
		p.drive()
		p.ticks(1000)
	}
	if names := p.disk.Names(); p.disk.Fired() != 1 || slices.ContainsFunc(names, isSegment) {
		t.Errorf("files after %d failures: %v", p.disk.Fired(), names)
	}
}

func TestDroppedFilesGoAfterACheckpointThatLeftTheirGroupOut(t *testing.T) {
	p := newDirectShard(t, spec(1))
	p.store(1, 10)
	p.Purge(1, 1, func() {})
	p.drive()
	g := p.groups.byID[1]
	g.install.active = true // A state in question is left out likewise.
	p.Checkpoint(func(error) {})
	p.drive()
	g.install.active = false
	waited := slices.ContainsFunc(p.disk.Names(), isSegment)
	if p.ticks(2 * dropCheckpointTicks); !waited || slices.ContainsFunc(p.disk.Names(), isSegment) {
		t.Errorf("the files have waited: %t; now there are %v", waited, p.disk.Names())
	}
}

func TestDropsShareACheckpoint(t *testing.T) {
	p := newDirectShard(t, spec(1))
	before := p.ckpt.number
	for generation := range uint64(dropCheckpointTicks) {
		p.store(1, 10)
		p.Purge(1, generation+1, func() {})
		p.drive()
		p.ticks(1)
	}
	if installed, left := p.ckpt.number-before, slices.ContainsFunc(p.disk.Names(), isSegment); installed != 1 || left {
		t.Errorf("%d checkpoints, want 1; files are left: %t", installed, left)
	}
}

func TestStoreFromBeforeAPurgeIsRefused(t *testing.T) {
	p := newDirectShard(t, spec(1))
	p.Purge(1, 1, func() {})
	p.store(1, 10)
	p.drive()
	for generation, want := range []galgo.Code{galgo.CodeInvalidOffset, galgo.CodeOK} {
		got := galgo.CodeError
		req, store := partition.WriteHeader{Group: 1, Generation: uint64(generation), HasGeneration: true}, partition.StoreOffset{Kind: galgo.ConsumerSingle}
		p.StoreOffset(req, store, nil, func(r partition.OffsetReply) { got = r.Code })
		if p.drive(); got != want {
			t.Errorf("generation %d: %v, want %v", generation, got, want)
		}
	}
	got := galgo.CodeOK
	p.DeleteOffset(partition.WriteHeader{Group: 1, HasGeneration: true}, partition.DeleteOffset{Kind: galgo.ConsumerSingle}, nil, func(r partition.OffsetReply) { got = r.Code })
	if p.drive(); got == galgo.CodeOK {
		t.Error("a deletion from before the purge has removed the offset that was stored after it")
	}
}

// crowdedTopic has a size limit, and very many groups of which one has read little.
type crowdedTopic struct{ searches *int }

func (crowdedTopic) Revision() uint64 { return 1 }
func (c crowdedTopic) Rule(vsr.GroupID) partition.Retention {
	return partition.Retention{Bytes: 256 << 10, KeepUnread: true, Groups: c}
}
func (crowdedTopic) Len() int { return 100_000 }
func (c crowdedTopic) All(yield func(partition.DeclaredGroup) bool) {
	*c.searches++
	yield(partition.DeclaredGroup{Coordinated: true, Next: 1})
}

func TestManyGroupsAreRarelySearched(t *testing.T) {
	searches := 0
	d, exec := newData(t, memdisk.New(memdisk.Options{}), func(c *Config) { c.Limits = crowdedTopic{&searches} })
	d.Create(spec(1))
	for checks, batches := range []int{10, 200} { // below the limit, and held far above it
		for range batches {
			stored(t, d, exec, 1, 10<<10)
		}
		if want := 2 * checks; searches != want { // A check measures what is held, and then what may go.
			t.Errorf("%d searches, want %d", searches, want)
		}
		d.Retain(func(vsr.GroupID) partition.Retention { return partition.Retention{Bytes: 1 << 30, KeepUnread: true} })
	}
}

func TestBusyGroupDoesNotStarveACheckpoint(t *testing.T) {
	busy := spec(1)
	busy.MessagesToSave = 1
	p := newDirectShard(t, busy)
	p.holds = func(l sched.Queue) bool { return l >= sched.QueueSegments }
	p.store(1, 10)
	p.drive()
	done := false
	p.Checkpoint(func(error) { done = true })
	for range 10 { // whenever a write ends, the next one is due
		p.store(1, 10)
		p.drive()
		p.held.run(0)
		p.drive()
	}
	if !done {
		t.Error("the checkpoint still waits for the group")
	}
}

// A pass over many groups takes several ticks, and visits each once even if the next pass is due meanwhile.
func TestRetentionPassTakesSeveralTicks(t *testing.T) {
	const groups = 2*retainedPerTick + 1
	d, _ := newData(t, memdisk.New(memdisk.Options{}), nil)
	for id := range vsr.GroupID(groups) {
		d.Create(spec(id + 1))
	}
	var visited []vsr.GroupID
	rule := func(id vsr.GroupID) partition.Retention {
		visited = append(visited, id)
		return partition.Retention{}
	}
	if d.Retain(rule); len(visited) != retainedPerTick {
		t.Errorf("%d groups are visited at once, want %d", len(visited), retainedPerTick)
	}
	for d.Retain(rule); d.Ticking(); {
		d.Tick()
	}
	if !slices.Equal(visited, d.Groups()) {
		t.Errorf("%d visits of %d groups", len(visited), groups)
	}
}
