package partition

import (
	"encoding/hex"
	"testing"

	"galgo"
)

func (r *rig) deleteRecords(below uint64) galgo.Code {
	return r.apply(Entry{Operation: OpDeleteRecords, Body: AppendDeleteRecords(nil, below)}).Code
}

func TestDeleteRecordsIsExact(t *testing.T) {
	const all = 60
	for below := uint64(0); below <= all; below++ {
		d := newDisk()
		r := newRig(t, smallConfig(d))
		for range all / 3 {
			r.send(3, 40)
		}
		if r.deleteRecords(all+1) != galgo.CodeInvalidOffset || r.deleteRecords(below) != galgo.CodeOK || r.deleteRecords(below/2) != galgo.CodeOK {
			t.Fatal("wrong answers")
		}
		for _, where := range []string{"memory", "files"} {
			for _, from := range []galgo.PollingStrategy{galgo.FromFirst(), galgo.FromOffset(0), galgo.FromNext(), {Kind: galgo.PollFromTimestamp, Value: 1}} {
				if got := r.poll(from, 2); len(got) != int(min(2, all-below)) || len(got) > 0 && got[0].offset != below {
					t.Fatalf("trimmed below %d, poll %v of %s: %v", below, from, where, got)
				}
			}
			if f := r.m.Stats().Snapshot(); f.FirstOffset != below || f.Messages != all-below {
				t.Fatalf("trimmed below %d: %+v", below, f)
			}
			r.must(r.save())
			r.must(r.reopen(d))
		}
		if s := r.segments(); len(s) > 1 && s[0].Last < below {
			t.Fatalf("trimmed below %d, segments %v", below, s)
		}
		r.purge(1)
		if r.send(1, 1); len(r.poll(galgo.FromFirst(), 1)) != 1 {
			t.Fatal("the trim outlives a purge")
		}
	}
}

func TestDeleteRecordsGolden(t *testing.T) {
	r := newRig(t, smallConfig(newDisk()))
	r.send(3, 1)
	r.deleteRecords(DeleteAllRecords)
	b := r.m.State().Append(nil)
	got := hex.EncodeToString(append(append(AppendDeleteRecords([]byte{OpDeleteRecords}, 0x0102), b[:8]...), b[len(b)-16:len(b)-8]...))
	if got != "a50201000000000000"+"4750434b02000000"+"0300000000000000" {
		t.Error(got)
	}
	for _, deleted := range []byte{0, 4} {
		b[len(b)-16] = deleted
		if _, err := DecodeCheckpoint(withChecksum(b)); err == nil {
			t.Errorf("%d of 3 messages are hidden", deleted)
		}
	}
}
