package cache

import (
	"bytes"
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"galgo"
	"galgo/internal/backup/archive"
	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/segment"
	"galgo/internal/sys/clock"
)

func payloadAt(offset uint64) []byte {
	b := make([]byte, 50_000)
	_, _ = rand.NewChaCha8([32]byte{byte(offset), byte(offset >> 8)}).Read(b)
	return b
}

// adopt adds a segment of 100 offsets in the default layout. If it is rewritten, only the even ones have a message.
func (r *rig) adopt(st *segment.Store, rewritten bool) (offsets []uint64) {
	info, builder := segment.Info{Base: st.Next(), Last: st.Next() + 99, Sealed: true}, archive.NewMapBuilder(archive.DefaultLayout)
	var all []byte
	for offset := info.Base; offset < info.Last; offset += 2 {
		b, err := batch.Append(nil, []galgo.Message{{ID: galgo.MessageID{1}, Payload: payloadAt(offset)}, {ID: galgo.MessageID{1}, Payload: payloadAt(offset + 1)}})
		info.Time, offsets = offset+1, append(offsets, offset, offset+1)
		if batch.Batch(b).Stamp(0, offset, info.Time); err == nil && rewritten {
			var k compression.BlockBuilder
			k.Add(b, func(i uint32) bool { return i == 0 })
			b, err = k.Finish(0, offset, 2, info.Time)
			info.Removed, offsets = info.Removed+1, offsets[:len(offsets)-1]
		}
		r.must(err)
		builder.Add(b)
		all = append(all, b...)
	}
	m := builder.Finish()
	info.Size, info.Upload = uint64(len(all)), segment.Upload{Series: 1, Group: 1, Base: info.Base, Sum: m.Sum(), Pieces: 1, Layout: m.Layout}
	series, err := r.o.Catalog.Series(r.t.Context(), 1)
	r.must(err)
	r.must(series.WriteMap(r.t.Context(), info.Upload, m))
	r.must(series.WritePiece(r.t.Context(), info.Upload, m, 0, nil, func(i int) ([]byte, error) { return all[m.Blocks[i].Position:][:m.Blocks[i].Bytes], nil }))
	segment.Importer{Store: st}.Adopt(1, []segment.Info{info})
	return offsets
}

func (r *rig) poll(st *segment.Store, q segment.Query) (offsets []uint64) {
	var p segment.Plan
	var reply segment.Reply
	for range 20 {
		st.Plan(q, &p)
		p.Cold = r.Cache
		err := p.Read(&reply)
		pending, waits := errors.AsType[*segment.Pending](err)
		if !waits {
			r.must(err)
			break
		}
		woken := clock.NewSignal()
		pending.Watch(woken.Notify)
		<-woken
	}
	for b := range batch.All(slices.Concat(reply.Chunks...)) {
		for _, m := range batch.AppendMessages(nil, b) {
			if offsets = append(offsets, m.Offset); !bytes.Equal(m.Payload, payloadAt(m.Offset)) {
				r.t.Errorf("offset %d has another payload", m.Offset)
			}
		}
	}
	if len(offsets) == 0 {
		r.t.Fatalf("%+v gets no message", q)
	}
	return offsets
}

func TestPlansReadAdoptedSegments(t *testing.T) {
	compression.Zstd.Compress(nil, []byte("a")) // The first use makes a shared channel, which must belong to no bubble.
	for _, memory := range []int64{1 << 10, 8 << 20} {
		withRig(t, 0, memory, func(t *testing.T, r *rig) {
			st, err := segment.New(segment.Config{Group: 2, Disk: memdisk.New(memdisk.Options{})}, segment.Manifest{})
			r.must(err)
			want := slices.Concat(r.adopt(st, false), r.adopt(st, true), r.adopt(st, true), r.adopt(st, false))
			var got []uint64
			for next := uint64(0); next < st.Next(); next = got[len(got)-1] + 1 {
				got = append(got, r.poll(st, segment.Query{From: next, Count: math.MaxUint32, Bytes: 1500_000})...)
			}
			if !slices.Equal(got, want) {
				t.Errorf("a replay gets %d", got)
			}
			for i := 0; i < len(want); i += 10 {
				last := r.poll(st, segment.Query{Last: true, From: st.Next(), Count: uint32(len(want) - i), Bytes: 1})
				if timed := r.poll(st, segment.Query{ByTime: true, From: want[i], Count: 1}); last[0] != want[i] || timed[0] != want[i] {
					t.Errorf("offset %d is %d from the end, and %d by its time", want[i], last, timed)
				}
			}
		})
	}
}

func TestLastMessagesComeWhole(t *testing.T) {
	for memory, whole := range map[int64]bool{32 << 20: true, 4 << 20: false} {
		withRig(t, 0, memory, func(t *testing.T, r *rig) {
			st, err := segment.New(segment.Config{Group: 2, Disk: memdisk.New(memdisk.Options{})}, segment.Manifest{})
			r.must(err)
			want := slices.Concat(r.adopt(st, false), r.adopt(st, false))[30:]
			began := time.Now()
			got := r.poll(st, segment.Query{Last: true, From: st.Next(), Count: uint32(len(want))})
			if slices.Equal(got, want) != whole || time.Since(began) > 6*roundTrip || r.Peak() == 0 {
				t.Errorf("a cache of %d bytes gives %d messages after %v, and has used %d bytes", memory, len(got), time.Since(began), r.Peak())
			}
		})
	}
}
