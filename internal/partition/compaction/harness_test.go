package compaction

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
	"galgo/internal/message/record"
	"galgo/internal/partition"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/segment"
)

var pool = compression.NewPool(compression.Limits{Wait: func(string) func() { return func() {} }, Charge: func(int64) {}})

// rig runs passes over a partition as a shard does, and keeps the messages that the partition must have.
type rig struct {
	t    *testing.T
	rng  *rand.Rand
	disk *memdisk.Disk
	m    *partition.Machine
	cfg  Config
	rule partition.Retention
	time uint64
	// recordShare is the part of the batches that come as Kafka's records.
	recordShare float64

	want  []galgo.Message
	table map[string]string // the result of all sends
}

func newRig(t *testing.T, seed, segmentSize uint64, memory int) *rig {
	d := memdisk.New(memdisk.Options{})
	m, err := partition.New(partition.Config{Config: segment.Config{Group: 1, Disk: d, SegmentSize: segmentSize, IndexInterval: 512, TailBytes: 4096}})
	r := &rig{
		t: t, rng: rand.New(rand.NewPCG(seed, 0)), disk: d, m: m, table: map[string]string{},
		cfg:  Config{Memory: memory, Disk: d, Spill: "spill", CheckSpace: func(uint64) error { return nil }, Formats: Formats{true, true}},
		rule: partition.Retention{Compaction: partition.Compaction{Enabled: true, TombstoneRetention: 10}},
	}
	r.must(err)
	r.apply(partition.OpRaise, 0, nil)
	return r
}

func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) apply(operation uint8, offset uint64, body []byte) {
	r.t.Helper()
	r.time += 2
	if result := r.m.Apply(partition.Entry{Op: r.m.Op() + 1, Timestamp: r.time, Operation: operation, Offset: offset, Body: body}); result.Code != galgo.CodeOK {
		r.t.Fatalf("operation %d is refused: %v", operation, result.Code)
	}
}

// keyed returns a message. It has no key if key is empty, and is a tombstone if value is nil.
func keyed(key string, value []byte) galgo.Message {
	var w record.Writer
	if value == nil {
		w.Null()
	}
	if key != "" {
		w.Key([]byte(key))
	}
	return galgo.Message{Payload: value, UserHeaders: w.Bytes}
}

func keyOf(m galgo.Message) string {
	_, key := record.CutKey(m.UserHeaders)
	return string(key)
}

func isTombstone(m galgo.Message) bool { return record.IsTombstone(m.Payload, m.UserHeaders) }

func fold(table map[string]string, messages []galgo.Message) map[string]string {
	for _, m := range messages {
		if table[keyOf(m)] = string(m.Payload); isTombstone(m) || keyOf(m) == "" {
			delete(table, keyOf(m))
		}
	}
	return table
}

// send appends a batch, which is compressed half of the time.
func (r *rig) send(messages ...galgo.Message) {
	for i := range messages {
		messages[i].ID, messages[i].Timestamp = galgo.MessageID{1, byte(i), byte(r.time)}, 1000*r.time+uint64(i)+1
	}
	plain, err := batch.Append(nil, messages)
	r.must(err)
	stored := batch.Batch(bytes.Clone(plain))
	if r.rng.IntN(2) == 0 {
		stored = pool.Compress(stored, compression.Zstd)
	}
	if r.recordShare > 0 && r.rng.Float64() < r.recordShare {
		stored = r.asRecords(messages)
		plain, err = new(compression.Expander).Expand(stored)
		r.must(err)
	}
	r.apply(partition.OpSend, r.m.Frontier().Stamp(stored, r.time+2), stored)
	batch.Batch(plain).Stamp(0, stored.BaseOffset(), r.time)
	r.want = batch.AppendMessages(r.want, plain)
	fold(r.table, messages)
}

// asRecords returns the batch that a producer of Kafka would leave, with any codec.
func (r *rig) asRecords(messages []galgo.Message) batch.Batch {
	appendField := func(b, field []byte) []byte {
		if field == nil {
			return binary.AppendVarint(b, -1)
		}
		return append(binary.AppendVarint(b, int64(len(field))), field...)
	}
	var records []byte
	for i, m := range messages {
		_, key := record.CutKey(m.UserHeaders)
		one := binary.AppendVarint(binary.AppendVarint([]byte{0}, int64(i)), int64(i))
		one = append(appendField(appendField(one, key), m.Payload), 0)
		records = appendField(records, one)
	}
	codec, body, ms := compression.Codec(r.rng.IntN(int(compression.Zstd)+1)), records, int64(r.time)
	if codec != compression.None {
		body = codec.Compress(nil, records)
	}
	return batch.NewCompressed(batch.Compressed{
		Encoding: batch.EncodingRecords, Codec: uint8(codec), PlainSize: uint32(len(records)), PolledSize: uint32(batch.Size(messages) + len(messages)*record.TimeSize),
		Seed: r.rng.Uint64(), BaseTime: ms, MaxTime: ms + int64(len(messages)) - 1, Span: 5,
	}, body, uint64(ms)*1000, uint32(len(messages)))
}

// sendRandom sends a batch with values, empty values, tombstones and messages without a key.
func (r *rig) sendRandom(count, keys int) {
	messages := make([]galgo.Message, count)
	for i := range messages {
		key, value := fmt.Sprint("k", r.rng.IntN(keys)), fmt.Appendf(nil, "%0*d", r.rng.IntN(100), r.rng.Uint32())
		switch r.rng.IntN(20) {
		case 0:
			key = ""
		case 1:
			value = []byte{}
		case 2, 3, 4:
			value = nil
		}
		messages[i] = keyed(key, value)
	}
	r.send(messages...)
}

func (r *rig) seal() { r.apply(partition.OpSeal, 0, partition.AppendSeal(nil, r.m.SealedBelow())) }

// save takes a checkpoint, and removes the files that it does not list.
func (r *rig) save() {
	j := r.m.BeginCheckpoint()
	r.must(j.Run())
	r.m.SyncDone(j, nil)
	_, err := partition.DecodeCheckpoint(j.Checkpoint().Append(nil))
	r.must(err)
	r.m.CheckpointDurable(r.m.Op())
	for store := r.m.Store(); store.Obsolete() > 0; {
		removal := store.NextRemove()
		r.must(removal.Run())
		store.RemoveDone(removal, nil)
	}
}

func (r *rig) wait(µs uint64) {
	r.m.Observe(r.rule.Uptime)
	r.rule.Uptime += µs
}

var errStopped = errors.New("the test has stopped the pass")

func proceed() error { return nil }

// pass runs the pass that is due, if any. It calls step before each read, merge and op, and ends at its first error.
func (r *rig) pass(step func() error) (err error) {
	work, due := r.m.DueCleaning(r.rule)
	if !due {
		return nil
	}
	m, err := r.mark(work, step)
	if err != nil {
		return err
	}
	for run := m.NextRun(0); run != nil; run = m.NextRun(run.End()) {
		if err := r.rewrite(run, &work, step); err != nil {
			return err
		}
	}
	if err := step(); err != nil {
		return err
	}
	r.apply(partition.OpCleaned, 0, work.Done(m.Tombstones).Append(nil))
	if len(work.Segments) > 0 {
		r.expect(&work, 0, work.Segments[len(work.Segments)-1].Last+1) // No run may have been left out.
	}
	return nil
}

func (r *rig) mark(work partition.Cleaning, step func() error) (_ *Marker, err error) {
	m := NewMarker(work, r.cfg)
	defer func() { r.must(m.Close()) }()
	for complete := false; !complete; {
		if err := step(); err != nil {
			return nil, err
		}
		if at, ok := m.Next(r.m.Store().Low()); ok {
			err = m.Read(r.m.Store().Scan(at))
		} else {
			complete, err = m.Merge()
		}
		if err != nil {
			return nil, err
		}
	}
	return m, nil
}

func (r *rig) swap(run *Run, step func() error) error {
	r.apply(partition.OpRewrite, 0, run.Begin().Append(nil))
	edition := r.m.Op()
	for at, more := run.Next(); more; at, more = run.Next() {
		records, err := run.Read(r.m.Store().Scan(at))
		for i := 0; i < len(records) && err == nil; i++ {
			if err = step(); err == nil {
				r.apply(partition.OpRewritten, edition, records[i])
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *rig) rewrite(run *Run, work *partition.Cleaning, step func() error) error {
	if err := r.swap(run, step); err != nil {
		return err
	}
	if removed := r.expect(work, run.Begin().Base, run.End()); removed != run.Removed() {
		r.t.Fatalf("the run from offset %d removes %d messages, want %d", run.Begin().Base, run.Removed(), removed)
	}
	return nil
}

// expect removes the messages from the model that a pass must remove between two offsets, and returns their number.
func (r *rig) expect(work *partition.Cleaning, from, to uint64) uint64 {
	from = max(from, work.Segments[0].Base)
	newest, before := map[string]uint64{}, len(r.want)
	for _, m := range r.want {
		if work.Clean < len(work.Segments) && m.Offset <= work.Segments[len(work.Segments)-1].Last {
			newest[keyOf(m)] = m.Offset
		}
	}
	r.want = slices.DeleteFunc(r.want, func(m galgo.Message) bool {
		expired := isTombstone(m) && m.Offset < work.TombstonesBelow && m.Offset+1 < r.m.NextOffset()
		return from <= m.Offset && m.Offset < to && keyOf(m) != "" && (expired || m.Offset < newest[keyOf(m)])
	})
	return uint64(before - len(r.want))
}

func (r *rig) poll(req partition.PollRequest) (messages []galgo.Message) {
	r.t.Helper()
	var plan partition.Plan
	var reply partition.Reply
	r.m.Poll(req, &plan)
	plan.Decompression.Pool = pool
	r.must(plan.Read(&reply))
	for b := range batch.All(bytes.Join(reply.Chunks, nil)) {
		r.must(b.Validate())
		messages = batch.AppendMessages(messages, b)
	}
	return messages
}

func offsetsOf(messages []galgo.Message) (offsets []uint64) {
	for _, m := range messages {
		offsets = append(offsets, m.Offset)
	}
	return offsets
}

func (r *rig) wantPoll(req partition.PollRequest, want []galgo.Message) {
	r.t.Helper()
	if got := r.poll(req); len(got)+len(want) > 0 && !reflect.DeepEqual(got, want) {
		r.t.Fatalf("op %d: poll %+v returns the offsets %v, want %v with the messages that were sent", r.m.Op(), req, offsetsOf(got), offsetsOf(want))
	}
}

// check compares the partition with the model, and the model with the result of all sends.
func (r *rig) check() {
	r.t.Helper()
	r.wantPoll(partition.PollRequest{Strategy: galgo.FromFirst(), Count: 1 << 20}, r.want)
	if got := fold(map[string]string{}, r.want); !reflect.DeepEqual(got, r.table) {
		r.t.Fatalf("op %d: the messages give the table %v, want %v", r.m.Op(), got, r.table)
	}
	if got := r.m.Stats().Snapshot().Messages; got != uint64(len(r.want)) {
		r.t.Fatalf("op %d: the partition counts %d messages, want %d", r.m.Op(), got, len(r.want))
	}
}

func (r *rig) wantOffsets(want ...uint64) {
	r.t.Helper()
	if r.check(); !slices.Equal(offsetsOf(r.want), want) {
		r.t.Fatalf("the partition has the offsets %v, want %v", offsetsOf(r.want), want)
	}
}
