package partition

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/zeebo/xxh3"

	"galgo"
	"galgo/internal/storage/segment"
)

// TestGoldenBytes pins the formats: files that an earlier version wrote must still open.
func TestGoldenBytes(t *testing.T) {
	c := &Checkpoint{
		Group: 7, Incarnation: 11, Op: 300,
		Manifest: segment.Manifest{Next: 40, Low: 10, Time: 1700000000000123, Generation: 2, Segments: []segment.Info{
			{Base: 10, Size: 4100, Last: 29, Time: 1700000000000050, Indexed: 3000, Entries: 3, Sealed: true},
			{Base: 30, Size: 600, Last: 39, Time: 1700000000000123, Indexed: 0, Entries: 1},
		}},
		consumers: []storedOffset{{galgo.ConsumerSingle, 5, 12, 0, 0}, {galgo.ConsumerGroup, 1, 39, 0, 0}},
		producers: []producerState{
			{client: galgo.ClientID{1, 2}, lastOp: 250, ring: []sent{{9, 30}}},
			{client: galgo.ClientID{3}, lastOp: 299, floor: 4, anyForgotten: true, ring: []sent{{6, 31}, {5, 33}}},
		},
		ownerEpochs: []ownerEpoch{{1, 17}, {258, 3}},
	}
	golden := []struct {
		name string
		got  []byte
		want string
	}{
		{"checkpoint", c.Append(nil), goldenCheckpoint},
		{"store offset", StoreOffset{galgo.ConsumerGroup, true, 7, 300, 5, 0}.Append(nil), "0201070000002c010000000000000500000000000000"},
		{"delete offset", DeleteOffset{galgo.ConsumerGroup, 258, 6}.Append(nil), "02020100000600000000000000"},
		{"claim", Fence{258, 6}.Append(nil), "020100000600000000000000"},
		{"purge", Purge{Generation: 3}.Append(nil), "0300000000000000"},
		{"recorded purge", Purge{Generation: 3, Recorded: true}.Append(nil), "030000000000000001"},
		{"truncate", AppendTruncate(nil, 4), "0400000000000000"},
		{"rewrite", Rewrite{1, 2, []segment.Input{{Last: 3}, {Last: 5, Edition: 258}}, false}.Append([]byte{OpRewrite}),
			"a8 0100000000000000 0200000000000000 0300000000000000 0000000000000000 0500000000000000 0201000000000000"},
		{"thinning", Rewrite{1, 2, []segment.Input{{Last: 3}}, true}.Append(nil), "0100000000000000 0200000000000000 0300000000000000 0000000000000000 01"},
		{"review", Cleaned{Generation: 1, Tombstones: true, Review: true}.Append(nil), "0100000000000000 0000000000000000 0000000000000000 03"},
		{"aborted kept", AbortedRemoved{1, 9, Ranges{{From: 2, To: 4}}}.Append(nil), "0100000000000000 0900000000000000 01000000 0200000000000000 0400000000000000"},
		{"rewritten", []byte{OpRewritten}, "a9"},
		{"cleaned", Cleaned{1, 258, 3, true, false}.Append([]byte{OpCleaned}), "aa 0100000000000000 0201000000000000 0300000000000000 01"},
	}
	for _, g := range golden {
		if got := hex.EncodeToString(g.got); got != strings.Join(strings.Fields(g.want), "") {
			t.Errorf("%s:\n got %s\nwant %s", g.name, got, g.want)
		}
	}
}

const (
	goldenCheckpoint = `
		4750434b01000000780100000000000007000000000000000b000000000000002c010000000000002800000000000000
		0a000000000000007b401e18240a06000200000000000000020000000200000002000000020000000a00000000000000
		04100000000000001d0000000000000032401e18240a0600b80b00000000000003000000010000001e00000000000000
		580200000000000027000000000000007b401e18240a0600000000000000000001000000000000000100000005000000
		0c000000000000000200000001000000270000000000000001020000000000000000000000000000fa00000000000000
		0000000000000000010000000000000009000000000000001e0000000000000003000000000000000000000000000000
		2b010000000000000400000000000000020000000100000006000000000000001f000000000000000500000000000000
		2100000000000000010000001100000000000000020100000300000000000000ecf97d81ea8d4cbe`
)

func TestCheckpointRefusesEveryFlippedBit(t *testing.T) {
	r, _ := checkpointedRig(t)
	good := r.m.State().Append(nil)
	for at := range good {
		bad := bytes.Clone(good)
		bad[at] ^= 1 << (at % 8)
		if _, err := DecodeCheckpoint(bad); !errors.Is(err, ErrCheckpoint) {
			t.Fatalf("bit flipped at byte %d: %v", at, err)
		}
		if _, err := DecodeCheckpoint(good[:at]); !errors.Is(err, ErrCheckpoint) {
			t.Fatalf("cut at byte %d: %v", at, err)
		}
	}
	if _, err := DecodeCheckpoint(append(bytes.Clone(good), 0)); !errors.Is(err, ErrCheckpoint) {
		t.Fatalf("with a byte behind it: %v", err)
	}
	future := bytes.Clone(good)
	future[4] = 99
	if _, err := DecodeCheckpoint(future); err == nil || !strings.Contains(err.Error(), "version 99") {
		t.Fatalf("version 99: %v, want an error that says so", err)
	}
}

// Each case is a checkpoint with a right checksum and one value that no machine can have.
func TestCheckpointRefusesWhatNoMachineHas(t *testing.T) {
	corruptions := map[string]func(c *Checkpoint){
		"gap between segments":      func(c *Checkpoint) { c.Segments[1].Base++ },
		"segment ends before start": func(c *Checkpoint) { c.Segments[0].Last = c.Segments[0].Base - 1 },
		"segment without index":     func(c *Checkpoint) { c.Segments[0].Entries = 0 },
		"two active segments":       func(c *Checkpoint) { c.Segments[0].Sealed = false },
		"times out of order":        func(c *Checkpoint) { c.Segments[1].Time = c.Segments[0].Time },
		"indexed behind its end":    func(c *Checkpoint) { c.Segments[0].Indexed = c.Segments[0].Size },
		"segment above the limit":   func(c *Checkpoint) { c.Segments[0].Size = segment.SizeMax + segment.RecordMax },
		"time above the last":       func(c *Checkpoint) { c.Time = c.Segments[len(c.Segments)-1].Time - 1 },
		"empty segment":             func(c *Checkpoint) { *c = emptySegment(5) },
		"too many numbers":          func(c *Checkpoint) { c.producers[0].ring = make([]sent, ProducerRingMax+1) },
		"next behind the segments":  func(c *Checkpoint) { c.Next++ },
		"low before the segments":   func(c *Checkpoint) { c.Low++ },
		"stored beyond the end":     func(c *Checkpoint) { c.consumers[0].offset = c.Next },
		"consumers out of order": func(c *Checkpoint) {
			c.consumers = append(c.consumers, c.consumers[0])
		},
		"tenures out of order":   func(c *Checkpoint) { c.ownerEpochs = []ownerEpoch{{2, 1}, {2, 1}} },
		"kind of consumer":       func(c *Checkpoint) { c.consumers[0].kind = 4 },
		"producer of a later op": func(c *Checkpoint) { c.producers[0].lastOp = c.Op + 1 },
		"producer twice":         func(c *Checkpoint) { p := c.producers[0]; p.lastOp++; c.producers = append(c.producers, p) },
		"producers out of order": func(c *Checkpoint) {
			p := c.producers[0]
			p.client[3]++
			p.lastOp--
			c.producers = append(c.producers, p)
		},
		"producer without numbers": func(c *Checkpoint) { c.producers[0].ring = nil },
		"number beyond the end":    func(c *Checkpoint) { c.producers[0].ring[0].base = c.Next },
		"floor that is not known":  func(c *Checkpoint) { c.producers[0].floor = 1 },
	}
	for what, corrupt := range corruptions {
		r, _ := checkpointedRig(t)
		r.sendAs(galgo.ClientID{1}, 1, 1, 8)
		r.send(1, 8)
		c := r.m.State()
		if _, err := DecodeCheckpoint(c.Append(nil)); err != nil {
			t.Fatalf("a sound checkpoint: %v", err)
		}
		corrupt(c)
		if _, err := DecodeCheckpoint(c.Append(nil)); !errors.Is(err, ErrCheckpoint) {
			t.Errorf("%s: %v, want ErrCheckpoint", what, err)
		}
	}
}

// emptySegment is a checkpoint whose one segment has no message.
func emptySegment(at uint64) Checkpoint {
	return Checkpoint{Op: 1, Manifest: segment.Manifest{Low: at, Next: at, Time: 1, Segments: []segment.Info{{Base: at, Last: at - 1, Size: 100, Time: 1, Entries: 1}}}}
}

// A checkpoint that counts more producers than it has is refused, not read beyond its end.
func TestCheckpointWithAProducerTooMany(t *testing.T) {
	r := newRig(t, smallConfig(newDisk()))
	for number := range uint64(4) {
		r.sendAs(galgo.ClientID{1}, number, 1, 8)
	}
	b := r.m.State().Append(nil)
	binary.LittleEndian.PutUint32(b[80:], 2)
	if _, err := DecodeCheckpoint(withChecksum(b)); !errors.Is(err, ErrCheckpoint) {
		t.Errorf("%v, want ErrCheckpoint", err)
	}
}

// FuzzDecodeCheckpoint: what decodes encodes to the same bytes. Each count, also that of a
// producer's numbers, is compared with the bytes that are left before anything is allocated.
func FuzzDecodeCheckpoint(f *testing.F) {
	r, _ := fuzzRig(f)
	good := r.m.State().Append(nil)
	f.Add(good)
	f.Add(raisedCheckpoint().Append(nil))
	f.Add(compactedCheckpoint().Append(nil))
	f.Add(checkpointWithQueues().Append(nil))
	f.Add(good[:len(good)-1])
	f.Add(newRig(f, smallConfig(newDisk())).m.State().Append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		tryCheckpoint(t, b)
		if len(b) >= checkpointHeader+checkpointTrailer { // past the frame
			tryCheckpoint(t, withChecksum(bytes.Clone(b)))
		}
	})
}

func tryCheckpoint(t *testing.T, b []byte) {
	c, err := DecodeCheckpoint(b)
	if err != nil {
		return
	}
	if got := c.Append(nil); !bytes.Equal(got, b) {
		t.Fatalf("decodes, and encodes to\n%x, was\n%x", got, b)
	}
}

func FuzzDecodeBodies(f *testing.F) {
	f.Add(StoreOffset{1, true, 2, 3, 0, 0}.Append(nil))
	f.Add(DeleteOffset{2, 2, 4}.Append(nil))
	f.Add(Fence{2, 4}.Append(nil))
	f.Add(Purge{Generation: 9}.Append(nil))
	f.Add(Rewrite{1, 2, []segment.Input{{Last: 3, Edition: 4}}, false}.Append(nil))
	f.Add(Rewrite{1, 2, []segment.Input{{Last: 3, Edition: 4}}, true}.Append(nil))
	f.Add(Cleaned{1, 3, 2, true, true}.Append(nil))
	f.Add(AbortedRemoved{1, 9, Ranges{{From: 2, To: 4}}}.Append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		if r, err := DecodeRewrite(b); err == nil && !bytes.Equal(r.Append(nil), b) {
			t.Fatalf("%x decodes to %+v", b, r)
		}
		if a, err := DecodeAbortedRemoved(b); err == nil && !bytes.Equal(a.Append(nil), b) {
			t.Fatalf("%x decodes to %+v", b, a)
		}
		if c, err := DecodeCleaned(b); err == nil && !bytes.Equal(c.Append(nil), b) {
			t.Fatalf("%x decodes to %+v", b, c)
		}
		if c, err := DecodeFence(b); err == nil && !bytes.Equal(c.Append(nil), b) {
			t.Fatalf("%x decodes to %+v", b, c)
		}
		if s, err := DecodeStoreOffset(b); err == nil && !bytes.Equal(s.Append(nil), b) {
			t.Fatalf("%x decodes to %+v", b, s)
		}
		if d, err := DecodeDeleteOffset(b); err == nil && !bytes.Equal(d.Append(nil), b) {
			t.Fatalf("%x decodes to %+v", b, d)
		}
		if p, err := DecodePurge(b); err == nil && !bytes.Equal(p.Append(nil), b) {
			t.Fatalf("%x decodes to %+v", b, p)
		}
		if s, err := DecodeSeal(b); err == nil && !bytes.Equal(AppendSeal(nil, s), b) {
			t.Fatalf("%x decodes to %d", b, s)
		}
		if u, err := DecodeTruncate(b); err == nil && !bytes.Equal(AppendTruncate(nil, u), b) {
			t.Fatalf("%x decodes to %d", b, u)
		}
	})
}

// Each case is a checkpoint with a wrong header, length, count or reserved byte. It is refused
// although its checksum is right.
func TestCheckpointFrame(t *testing.T) {
	r, _ := checkpointedRig(t)
	good := r.m.State().Append(nil)
	resealed := func(change func(b []byte) []byte) []byte { return withChecksum(change(bytes.Clone(good))) }
	le := binary.LittleEndian
	for name, c := range map[string]struct {
		in   []byte
		says string
	}{
		"nothing":               {nil, "0 bytes"},
		"a byte too few":        {good[:checkpointHeader+checkpointTrailer-1], "95 bytes"},
		"another magic":         {resealed(func(b []byte) []byte { b[0]++; return b }), "magic"},
		"version 0":             {resealed(func(b []byte) []byte { b[4] = 0; return b }), "version 0"},
		"a length above its":    {withLength(bytes.Clone(good), uint64(len(good)+1)), "want"},
		"too many segments":     {resealed(func(b []byte) []byte { le.PutUint32(b[72:], SegmentsMax+1); return b }), "limits"},
		"too many consumers":    {resealed(func(b []byte) []byte { le.PutUint32(b[76:], ConsumersMax+1); return b }), "limits"},
		"too many producers":    {resealed(func(b []byte) []byte { le.PutUint32(b[80:], ProducersMax+1); return b }), "limits"},
		"too many tenures":      {resealed(func(b []byte) []byte { le.PutUint32(b[84:], ownerEpochsMax+1); return b }), "limits"},
		"a segment not there":   {resealed(func(b []byte) []byte { le.PutUint32(b[72:], le.Uint32(b[72:])+1000); return b }), "sections"},
		"a consumer not there":  {resealed(func(b []byte) []byte { le.PutUint32(b[76:], le.Uint32(b[76:])+1000); return b }), "sections"},
		"a producer not there":  {resealed(func(b []byte) []byte { le.PutUint32(b[80:], le.Uint32(b[80:])+1000); return b }), "sections"},
		"a tenure not there":    {resealed(func(b []byte) []byte { le.PutUint32(b[84:], le.Uint32(b[84:])+1000); return b }), "sections"},
		"reserved by a flag":    {resealed(func(b []byte) []byte { b[checkpointHeader+46] = 1; return b }), "sections"},
		"reserved in consumers": {resealed(func(b []byte) []byte { b[checkpointHeader+len(r.segments())*segmentStateSize+2] = 1; return b }), "sections"},
		"flag that is no flag":  {resealed(func(b []byte) []byte { b[checkpointHeader+44] = 2; return b }), "sections"},
		"bytes behind the last": {resealed(func(b []byte) []byte { b = append(b, 0); le.PutUint64(b[8:], uint64(len(b))); return b }), "sections"},
	} {
		if _, err := DecodeCheckpoint(c.in); !errors.Is(err, ErrCheckpoint) || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: %v, want ErrCheckpoint with %q", name, err, c.says)
		}
	}
}

// withLength gives a checkpoint another length field, and the checksum that fits.
func withLength(b []byte, length uint64) []byte {
	binary.LittleEndian.PutUint64(b[8:], length)
	end := len(b) - checkpointTrailer
	return binary.LittleEndian.AppendUint64(b[:end], xxh3.Hash(b[:end]))
}

func wantOutlineWithManifest(t interface{ Fatalf(string, ...any) }, c *Checkpoint) {
	got, err := DecodeCheckpoint(c.Outline().Append(nil))
	if err != nil || len(got.producers)+len(got.queues) > 0 || fmt.Sprint(got.Manifest) != fmt.Sprint(c.Manifest) {
		t.Fatalf("the outline is %+v, %v; want the manifest %+v, and neither producers nor queues", got, err, c.Manifest)
	}
}
