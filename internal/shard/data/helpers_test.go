package data

import (
	"errors"
	"slices"
	"testing"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/replica/sched"
	"galgo/internal/shard"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/cipher/ciphertest"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/layout"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

type stillClock struct{}

func (stillClock) Now() uint64 { return 1_000_000 }

// manual is an Executor whose jobs run when the test says so.
type manual struct {
	jobs    []func()
	started [sched.Queues]int
}

func (m *manual) Go(queue sched.Queue, job func() error, done func(error)) {
	m.started[queue]++
	m.jobs = append(m.jobs, func() { done(job()) })
}

// run runs the i-th job that waits.
func (m *manual) run(i int) {
	job := m.jobs[i]
	m.jobs = slices.Delete(m.jobs, i, i+1)
	job()
}

func (m *manual) runAll() {
	for len(m.jobs) > 0 {
		job := m.jobs[0]
		m.jobs = m.jobs[1:]
		job()
	}
}

// slow runs jobs at once, except those on segments, which wait.
type slow struct{ now, segments manual }

func (s *slow) Go(l sched.Queue, job func() error, done func(error)) {
	if l >= sched.QueueSegments {
		s.segments.Go(l, job, done)
		return
	}
	s.now.Go(l, job, done)
}

// sent keeps the messages that leave a replica.
type sent struct{ messages []vsr.Message }

func (s *sent) Send(f membership.Frame) { s.messages = append(s.messages, f.Message) }

// newData makes the driver of a shard whose jobs run when the test says so.
func newData(t *testing.T, d *memdisk.Disk, change func(*Config)) (*Shard, *manual) {
	t.Helper()
	if err := d.MkdirAll(layout.ShardCheckpoints(0)); err != nil {
		t.Fatal(err)
	}
	exec := &manual{}
	c := Config{
		Disk: d, Clock: stillClock{}, Executor: exec, Replication: replica.Replication{Founders: 1}, Pipeline: 32,
		WALFileSize: 64 << 10, WALLimit: 1 << 40, TailBytes: 1 << 20, TailsBytes: 1 << 30, QueueBytes: partition.ShardQueueBytesMax, Vault: testVault,
		Fail: func(err error) { t.Errorf("the shard gave up: %v", err) }, Note: func(string, ...any) {},
	}
	if change != nil {
		change(&c)
	}
	data, err := Open(c, nil, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	return data, exec
}

func dataConfig(t *testing.T, d *memdisk.Disk, exec sched.Executor) Config {
	return Config{
		Disk: d, Clock: stillClock{}, Executor: exec, Replication: replica.Replication{Founders: 1}, Pipeline: 32,
		WALFileSize: 64 << 10, WALLimit: 1 << 40, TailBytes: 1 << 20, TailsBytes: 1 << 30, QueueBytes: partition.ShardQueueBytesMax, Vault: testVault,
		Fail: func(err error) { t.Errorf("the shard gave up: %v", err) }, Note: func(string, ...any) {},
	}
}

// reopened recovers the shard from a disk.
func reopened(t *testing.T, d *memdisk.Disk, specs ...shard.GroupSpec) (*Shard, *manual) {
	t.Helper()
	exec := &manual{}
	data, err := Open(dataConfig(t, d, exec), specs, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	return data, exec
}

// drive takes turns and runs jobs until nothing is left to do.
func drive(d *Shard, m *manual) {
	for d.Turn(); len(m.jobs) > 0; d.Turn() {
		m.runAll()
	}
}

func spec(id vsr.GroupID) shard.GroupSpec {
	return shard.GroupSpec{ID: id, Assignment: membership.Assignment{Recorded: membership.All(1)}, SegmentSize: 1 << 20, MessagesToSave: 1 << 20, BytesToSave: 1 << 30, Sync: true}
}

// clusterSpec describes a group that is on all of three nodes.
func clusterSpec(id vsr.GroupID) shard.GroupSpec {
	s := spec(id)
	s.Assignment.Recorded = membership.All(3)
	return s
}

func record(size int) []byte {
	b, err := batch.Append(nil, []galgo.Message{{ID: galgo.MessageID{1}, Payload: make([]byte, size)}})
	if err != nil {
		panic(err)
	}
	return b
}

func (d *Shard) store(id vsr.GroupID, size int) (response *galgo.Code) {
	response = new(galgo.Code(^uint32(0)))
	d.Send(partition.SendRequest{Group: uint64(id), Batch: record(size)}, func(r partition.SendReply) { *response = r.Code })
	return response
}

// stored drives a batch into a group; the answer must be that it was stored.
func stored(t *testing.T, d *Shard, exec *manual, id vsr.GroupID, size int) {
	t.Helper()
	response := d.store(id, size)
	if drive(d, exec); *response != galgo.CodeOK {
		t.Fatalf("send to group %d: %v", id, *response)
	}
}

func checkpointed(t *testing.T, d *Shard, exec *manual) error {
	t.Helper()
	err := errors.New("the checkpoint did not end")
	d.Checkpoint(func(e error) { err = e })
	drive(d, exec)
	return err
}

func wantMessages(t *testing.T, d *Shard, id vsr.GroupID, want uint64) {
	t.Helper()
	if g := d.groups.byID[id]; g == nil || g.machine.NextOffset() != want {
		t.Errorf("group %d ends at another offset than %d after a restart", id, want)
	}
}

// chain makes prepares that follow one another in group 1.
func chain(n, size int) []*vsr.Prepare {
	var parent vsr.Identity
	prepares := make([]*vsr.Prepare, n)
	for i := range prepares {
		p := &vsr.Prepare{Header: vsr.Header{Group: 1, Op: vsr.Op(i + 1), Parent: parent, Timestamp: uint64(i + 1)}, Body: make([]byte, size)}
		p.Finalize()
		prepares[i], parent = p, p.Identity
	}
	return prepares
}

// testVault, if set, encrypts the directories of all tests; see encrypted.
var testVault *cipher.Vault

// encrypted enables encryption until the test ends.
func encrypted(t testing.TB) {
	testVault = ciphertest.Ring(1).Vault([16]byte{9})
	t.Cleanup(func() { testVault = nil })
}

// peersOf returns replica.Replication.Peers for a node of a cluster.
func peersOf(node membership.NodeID, nodes int) func() membership.NodeSet {
	return func() membership.NodeSet { return membership.All(nodes).Set().Without(node) }
}

func (d *Shard) Send(req partition.SendRequest, done func(partition.SendReply)) {
	var sends SendList
	sends.Add(d, &partition.Send{SendRequest: req, Done: done})
	sends.Enqueuer()()
}
