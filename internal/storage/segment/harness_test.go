package segment

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"path"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/zeebo/xxh3"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/disk/memdisk"
)

const (
	testGroup     = 7
	testPartition = 3
	startTime     = 1_700_000_000_000_000
)

// testVault encrypts the segments of all rigs while it is set: see encrypted.
var testVault *cipher.Vault

// smallConfig has segments and index intervals of a few batches.
func smallConfig(d disk.Disk) Config {
	return Config{
		Group: testGroup, Partition: testPartition, Disk: d, Vault: testVault,
		SegmentSize: 4096, MessagesToSave: 8, BytesToSave: 2048, IndexInterval: 1024, TailBytes: 1500,
	}
}

// speedConfig has a disk in memory, and high thresholds for writes.
func speedConfig() Config {
	return Config{Group: testGroup, Partition: testPartition, Disk: newDisk(), MessagesToSave: 1 << 20, BytesToSave: 8 << 20}
}

// rig drives a store as a partition and its shard do, and keeps their write-ahead log and checkpoint.
type rig struct {
	t          tb
	cfg        Config
	st         *Store
	time       uint64
	log        []entry   // all operations: log[0] is op 1
	checkpoint *Manifest // the durable one; nil if there is none
	freed      uint64    // op of that checkpoint; the write-ahead log holds the later ops
	sent       uint64    // messages made so far: each has its number in its payload
}

type tb = testing.TB

// entry is an operation: a batch to append or, if change is set, a seal, drop or purge.
type entry struct {
	Batch
	change func(st *Store, op uint64)
}

func (e entry) applyTo(st *Store) {
	if e.change != nil {
		e.change(st, e.Op)
		return
	}
	st.Append(e.Batch)
}

func newRig(t tb, cfg Config) *rig {
	t.Helper()
	st, err := New(cfg, Manifest{})
	if err != nil {
		t.Fatalf("new store: %v", err)
	}
	return &rig{t: t, cfg: cfg, st: st, time: startTime}
}

// makeBatch is the batch a producer would send: count messages whose payloads
// start with a number of their own and have size bytes.
func makeBatch(t tb, first uint64, count, size int) []byte {
	t.Helper()
	messages := make([]galgo.Message, count)
	for i := range messages {
		payload := make([]byte, max(size, 8))
		binary.LittleEndian.PutUint64(payload, first+uint64(i))
		messages[i] = galgo.Message{ID: galgo.MessageID{1}, Payload: payload, Timestamp: startTime + uint64(i)}
	}
	b, err := batch.Append(nil, messages)
	if err != nil {
		t.Fatalf("batch of %d messages: %v", count, err)
	}
	return b
}

func stampRecord(b []byte, partition, base, time uint64) { batch.Batch(b).Stamp(partition, base, time) }

// op returns the last applied operation.
func (r *rig) op() uint64 { return uint64(len(r.log)) }

// apply appends an operation to the log and applies it.
func (r *rig) apply(e entry) {
	e.Op = r.op() + 1
	r.log = append(r.log, e)
	e.applyTo(r.st)
	r.checkTail()
}

// stamp makes a batch the next one of the store.
func (r *rig) stamp(body []byte) entry {
	r.sent += uint64(batch.Batch(body).MessageCount())
	r.time += 10
	stampRecord(body, uint64(r.cfg.Partition), r.st.Next(), r.time)
	return entry{Batch: Batch{Body: body}}
}

func (r *rig) send(count, size int) { r.apply(r.stamp(makeBatch(r.t, r.sent, count, size))) }

func (r *rig) purge(generation uint64) {
	r.apply(entry{change: func(st *Store, op uint64) { st.Purge(generation, op) }})
}

func (r *rig) truncate(last uint64) {
	r.apply(entry{change: func(st *Store, op uint64) { st.DropThrough(last, op) }})
}

func (r *rig) sealEarly(base uint64) {
	r.apply(entry{change: func(st *Store, _ uint64) { st.Seal(base) }})
}

// checkTail compares the counters of the tail with its batches.
func (r *rig) checkTail() {
	tail := &r.st.tail
	if tail.len() > 100 {
		return // it would take quadratic time
	}
	bytes, unwritten, messages := 0, uint64(0), uint64(0)
	for i, b := range tail.live() {
		bytes += len(b.body)
		if tail.first+uint64(i) >= tail.written {
			unwritten += uint64(len(b.body))
			messages += uint64(b.count)
		}
	}
	if bytes != tail.bytes || unwritten != tail.unwrittenBytes || messages != tail.unwrittenMessages {
		r.t.Fatalf("tail counts %d bytes, %d unwritten bytes, %d messages; has %d, %d, %d",
			tail.bytes, tail.unwrittenBytes, tail.unwrittenMessages, bytes, unwritten, messages)
	}
}

// write runs the writes that are due, with force all that are possible, and the removals.
func (r *rig) write(force bool) error {
	for {
		j := r.st.NextWrite(force)
		if j == nil {
			return r.remove()
		}
		err := j.Run()
		r.st.WriteDone(j, err)
		r.checkTail()
		if err != nil {
			return err
		}
	}
}

func sendAndWrite(r *rig, n, size int) error {
	for i := range n {
		r.send(1+i%3, size)
		if err := r.write(i%4 == 3); err != nil {
			return err
		}
	}
	return nil
}

// save makes a checkpoint durable, frees the log below it and removes what is due.
func (r *rig) save() error {
	j := r.st.BeginSync()
	if j == nil {
		r.t.Fatalf("no checkpoint at op %d: a job is in flight, or %v", r.op(), r.st.Err())
	}
	err := j.Run()
	r.st.SyncDone(j, err)
	if err != nil {
		return err
	}
	r.checkpoint, r.freed = new(r.st.Manifest()), r.op()
	r.st.CheckpointDurable(r.freed)
	return r.remove()
}

func (r *rig) remove() error {
	j := r.st.NextRemove()
	if j == nil {
		return nil
	}
	err := j.Run()
	r.st.RemoveDone(j, err)
	return err
}

// must fails the test on an error.
func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatalf("op %d: %v", r.op(), err)
	}
}

// open recovers a store from the checkpoint at op, or from none if m is nil.
func open(cfg Config, m *Manifest, op, logFrom uint64) (*Store, error) {
	if m == nil {
		m, op = new(Manifest), 0
	}
	st, err := New(cfg, *m)
	if err != nil {
		return nil, err
	}
	return st, st.Recover(op, logFrom)
}

// reopen recovers on d from the durable checkpoint and the log above it.
func (r *rig) reopen(d disk.Disk) error {
	cfg := r.cfg
	cfg.Disk, cfg.Files = d, nil
	c, logFrom := r.recovered()
	st, err := open(cfg, c, r.freed, logFrom)
	if err != nil {
		return err
	}
	r.cfg, r.st = cfg, st
	for _, e := range r.log[r.freed:] {
		e.applyTo(st)
	}
	return nil
}

// recovered returns what a shard finds at a start: the checkpoint, and the lowest op of its log.
func (r *rig) recovered() (m *Manifest, logFrom uint64) {
	if r.freed < r.op() {
		logFrom = r.freed + 1
	}
	return r.checkpoint, logFrom
}

// twin returns a new store, on a disk of its own, to which the same log was applied without a
// crash or a fault.
func (r *rig) twin() *rig {
	cfg := r.cfg
	cfg.Disk, cfg.Files = memdisk.New(memdisk.Options{}), nil
	t := newRig(r.t, cfg)
	for _, e := range r.log {
		e.applyTo(t.st)
	}
	t.log = slices.Clip(r.log)
	return t
}

// polled is a message as a client sees it.
type polled struct {
	offset, number uint64
	time           uint64
}

// poll polls from an offset, and checks what must hold for every reply.
func (r *rig) poll(from uint64, count uint32) []polled {
	return r.query(Query{From: from, Count: count})
}

func (r *rig) query(q Query) []polled {
	r.t.Helper()
	got, err := pollStore(r.st, q)
	if err != nil {
		r.t.Fatalf("poll %+v at op %d: %v", q, r.op(), err)
	}
	return got
}

func pollStore(st *Store, q Query) ([]polled, error) {
	var p Plan
	var reply Reply
	st.Plan(q, &p)
	if err := p.Read(&reply); err != nil {
		return nil, err
	}
	return decodeReply(&p, &reply, q)
}

// decodeReply reads a reply as a client would.
func decodeReply(p *Plan, r *Reply, req Query) ([]polled, error) {
	records := bytes.Join(r.Chunks, nil)
	if len(records) != r.Bytes {
		return nil, fmt.Errorf("reply says %d bytes, has %d", r.Bytes, len(records))
	}
	var messages []galgo.Message
	for len(records) > 0 {
		b, rest, err := batch.Split(records)
		if err == nil {
			err = b.Validate()
		}
		if err != nil {
			return nil, err
		}
		if b.PartitionID() != testPartition {
			return nil, fmt.Errorf("record of partition %d", b.PartitionID())
		}
		messages, records = batch.AppendMessages(messages, b), rest
	}
	out := make([]polled, len(messages))
	for i, m := range messages {
		out[i] = polled{m.Offset, binary.LittleEndian.Uint64(m.Payload), m.ServerTimestamp}
	}
	return out, checkReply(p, r, req, out)
}

func checkReply(p *Plan, r *Reply, req Query, got []polled) error {
	if uint32(len(got)) != r.Count || r.Count > req.Count {
		return fmt.Errorf("reply says %d messages, has %d, asked were %d", r.Count, len(got), req.Count)
	}
	if len(got) == 0 {
		return nil
	}
	if got[0].offset != r.First || got[len(got)-1].offset != r.Last || r.Last > p.Current {
		return fmt.Errorf("reply says offsets %d to %d of %d, has %d to %d", r.First, r.Last, p.Current, got[0].offset, got[len(got)-1].offset)
	}
	for i := range got[1:] {
		if got[i+1].offset != got[i].offset+1 {
			return fmt.Errorf("offset %d follows %d", got[i+1].offset, got[i].offset)
		}
	}
	return nil
}

// mustEqual fails unless two rigs have the same state, return the same polls and, after a
// checkpoint, have the same bytes in their files.
func mustEqual(t tb, what string, got, want *rig) {
	t.Helper()
	if a, b := got.st.Manifest(), want.st.Manifest(); !reflect.DeepEqual(a, b) {
		t.Fatalf("%s: state at op %d differs:\n got %+v\nwant %+v", what, got.op(), a, b)
	}
	mustPollEqual(t, what+", before the checkpoint", got, want)
	got.must(got.save())
	want.must(want.save())
	mustPollEqual(t, what+", after the checkpoint", got, want)
	if a, b := filesOf(t, got), filesOf(t, want); a != b {
		t.Fatalf("%s: files differ:\n got %s\nwant %s", what, a, b)
	}
}

func mustPollEqual(t tb, what string, got, want *rig) {
	t.Helper()
	next := want.st.Next()
	starts := []Query{{From: next - min(3, next)}}
	for o := uint64(0); o <= next; o += 1 + next/5 {
		starts = append(starts, Query{From: o})
	}
	for i := range uint64(4) {
		starts = append(starts, Query{From: startTime + i*(want.st.Time()-startTime)/3, ByTime: true})
	}
	for _, q := range starts {
		for _, q.Count = range []uint32{3, 1000} {
			if a, b := got.query(q), want.query(q); !slices.Equal(a, b) {
				t.Fatalf("%s: poll %+v:\n got %v\nwant %v", what, q, a, b)
			}
		}
	}
}

// filesOf lists a group's files with their lengths and the hashes of their contents. It leaves
// out the zeros after the last record of a preallocated log.
func filesOf(t tb, r *rig) string {
	t.Helper()
	d := r.cfg.Disk.(*memdisk.Disk)
	var out strings.Builder
	for _, name := range d.Names() {
		if !strings.HasPrefix(name, r.st.cfg.Dir+"/") {
			continue
		}
		content := d.Bytes(name)
		if s := r.st.segments; r.cfg.Preallocate && len(s) > 0 && name == s[len(s)-1].logName {
			if end := s[len(s)-1].size; len(bytes.Trim(content[end:], "\x00")) == 0 {
				content = content[:end]
			}
		}
		content = decrypted(t, r, name, content)
		fmt.Fprintf(&out, "\n  %s %d %x", path.Base(name), len(content), xxh3.Hash(content))
	}
	return out.String()
}

// segmentFiles are the names of all segment files, without directory.
func segmentFiles(d *memdisk.Disk) []string {
	var names []string
	for _, name := range d.Names() {
		if _, ok := ParseName(path.Base(name)); ok {
			names = append(names, path.Base(name))
		}
	}
	return names
}

func newDisk() *memdisk.Disk { return memdisk.New(memdisk.Options{}) }

func seeded(seed uint64) *rand.Rand { return rand.New(rand.NewPCG(seed, 0x9a190)) }
