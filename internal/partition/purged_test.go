package partition

import (
	"bytes"
	"encoding/hex"
	"testing"

	"galgo"
)

func (r *rig) recordPurge(generation uint64) {
	r.m.Frontier().NotePurge(generation)
	r.apply(Entry{Operation: OpPurgeMessages, Body: Purge{Generation: generation, Recorded: true}.Append(nil)})
}

func TestAPartitionRemembersWhatAPurgeHasTakenFromEachConsumer(t *testing.T) {
	r := newRig(t, smallConfig(newDisk()))
	r.apply(Entry{Operation: OpRaise})
	want := func(step string, key uint32, missed Missed) {
		t.Helper()
		r.must(r.save())
		r.must(r.reopen(r.cfg.Disk))
		got := r.m.ReadOffset(galgo.ConsumerSingle, key).Missed
		if got != missed {
			t.Errorf("%s: consumer %d has missed %+v, want %+v", step, key, got, missed)
		}
	}
	r.send(10, 8)
	r.store(galgo.ConsumerSingle, 1, 2, false)
	r.store(galgo.ConsumerSingle, 2, 9, false)
	r.recordPurge(1)
	want("behind", 1, Missed{true, 7})
	want("at the end", 2, Missed{true, 0})
	want("without an offset", 3, Missed{})
	last := r.m.Stats().Snapshot().Purged
	if last == nil || *last != (PurgedLog{0, 10}) {
		t.Errorf("after a restart the last purge is %v, want generation 0 with the end 10", last)
	}

	const golden = "0c000000" + "0000000000000000" + "0a00000000000000" + "02000000" + "01" + "01000000" + "0700000000000000" + "01" + "02000000" + "0000000000000000"
	encoded := r.m.State().Append(nil)
	got := hex.EncodeToString(encoded[4:8]) + hex.EncodeToString(encoded[len(encoded)-checkpointTrailer-46:][:46])
	decoded, err := DecodeCheckpoint(encoded)
	if got != golden || err != nil || !bytes.Equal(decoded.Append(nil), encoded) {
		t.Errorf("the checkpoint has the version and the end\n%s, want\n%s; decoding it gives the error %v", got, golden, err)
	}

	r.recordPurge(2)
	want("after a purge of nothing", 1, Missed{true, 7})
	r.send(5, 8)
	r.store(galgo.ConsumerSingle, 2, 3, false)
	want("after a commit", 2, Missed{})
	r.recordPurge(3)
	want("after a second purge", 1, Missed{true, 12})
	want("after a commit and a second purge", 2, Missed{true, 1})
	r.deleteOffset(galgo.ConsumerSingle, 1)
	want("after a deletion", 1, Missed{})
}

func TestAPurgeBelowLevel7LeavesTheCheckpointOfThatLevel(t *testing.T) {
	r := newRig(t, smallConfig(newDisk()))
	r.apply(Entry{Operation: OpRaise})
	r.send(10, 8)
	r.store(galgo.ConsumerSingle, 1, 2, false)
	r.purge(1)
	got := r.m.State().version()
	if got != checkpointRaised {
		t.Errorf("the checkpoint has version %d, want %d", got, checkpointRaised)
	}
}
