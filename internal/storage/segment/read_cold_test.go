package segment

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"galgo/internal/message/batch"
)

// oneBlockSource is a cache under the greatest pressure: it has only the block that was last missed, and for only one read.
type oneBlockSource struct {
	blocks []ColdBlock
	times  []uint64
	has    int
	lent   []byte
	err    error
	notes  ColdNotes
}

func (c *oneBlockSource) Notes() *ColdNotes                      { return &c.notes }
func (*oneBlockSource) Advance(ColdBlock, uint64, []ColdSegment) {}
func (c *oneBlockSource) Release()                               { clear(c.lent) }

func (c *oneBlockSource) Block(q ColdQuery) (ColdBlock, error) {
	i := 0
	for c.blocks[i].Next <= q.Offset || c.times[i] < q.Time {
		i++
	}
	switch b := c.blocks[i]; {
	case c.err != nil:
		return ColdBlock{}, c.err
	case c.has == i:
		c.has, c.lent = -1, slices.Clone(b.Batches)
		b.Batches, b.Pin = c.lent, c
		return b, nil
	case !q.Optional:
		c.has = i
	}
	return ColdBlock{}, new(Pending)
}

// coldRig has 60 batches of 3 messages, in blocks of up to 2 batches.
func coldRig(t *testing.T) (*rig, *oneBlockSource) {
	r, c := newRig(t, smallConfig(newDisk())), &oneBlockSource{has: -1}
	for range 60 {
		r.send(3, 40)
		r.must(r.write(true))
	}
	for i, s := range r.st.segments {
		s.upload = Upload{Series: 1, Base: s.base, Sum: [16]byte{byte(i)}}
		position := uint64(0)
		for entries := range slices.Chunk(r.log[s.base/3:s.next()/3], 2) {
			b := ColdBlock{Position: position, First: batch.Batch(entries[0].Body).BaseOffset()}
			for _, e := range entries {
				b.Batches = append(b.Batches, e.Body...)
			}
			b.Next, position = b.First+3*uint64(len(entries)), position+uint64(len(b.Batches))
			c.blocks, c.times = append(c.blocks, b), append(c.times, startTime+b.Next/3*10)
		}
	}
	return r, c
}

func (c *oneBlockSource) poll(r *rig, q Query) (_ *Reply, selected uint32, err error) {
	var p Plan
	var reply Reply
	for range 100 {
		r.st.Plan(q, &p)
		p.Cold = c
		suspect, err := p.ReadOrSuspect(&reply)
		if suspect != nil {
			r.t.Fatalf("%+v asks for the repair of a file: %v", q, err)
		}
		if _, pending := errors.AsType[*Pending](err); !pending {
			return &reply, p.Selected(), err
		}
	}
	return nil, 0, errors.New("it makes no progress")
}

func TestColdReadsBeginLikeLocalOnes(t *testing.T) {
	r, c := coldRig(t)
	rng := rand.New(rand.NewPCG(1, 2))
	for n := range 3000 {
		q := Query{From: rng.Uint64N(185), First: rng.Uint64N(2) * 7, Count: 1 + rng.Uint32N(60), Bytes: rng.IntN(2) * rng.IntN(3000), Withheld: rng.Uint64N(2) * 33}
		if rng.IntN(2) == 0 {
			q.Hidden = Ranges{{9, 12}, {15, 78}, {81, 84}}
		}
		if q.ByTime, q.Last = n%3 == 1, n%3 == 2; q.ByTime {
			q.From = startTime + rng.Uint64N(620)
		}
		for i, s := range r.st.segments {
			s.cold.Store(false)
			if s.removed = 0; q.Last && q.Hidden != nil && (i == 0 || i == 3) { // It makes the read search.
				s.removed = 1
			}
		}
		want, wanted, err := c.poll(r, q)
		r.must(err)
		for _, s := range r.st.segments {
			s.cold.Store(s.sealed && rng.IntN(4) > 0)
		}
		got, selected, err := c.poll(r, q)
		if err != nil {
			t.Fatalf("%+v: %v", q, err)
		}
		if got.Count == 0 && want.Count > 0 || selected != wanted || got.Bytes > want.Bytes && q.Bytes == 0 ||
			!slices.Equal(slices.Concat(got.Chunks...)[:min(got.Bytes, want.Bytes)], slices.Concat(want.Chunks...)[:min(got.Bytes, want.Bytes)]) {
			t.Fatalf("%+v: %d of %d messages from %d, want the start of %d of %d from %d", q, got.Count, selected, got.First, want.Count, wanted, want.First)
		}
	}
}

func TestUnreadableUploadIsCorruption(t *testing.T) {
	for _, c := range []error{errors.New("no such object"), nil} {
		r, source := coldRig(t)
		r.st.segments[0].cold.Store(true)
		source.err = c
		source.blocks[0].Batches[batch.HeaderSize+60]++
		if _, _, err := source.poll(r, Query{Count: 100, Lenient: c != nil}); !errors.Is(err, errUpload) {
			t.Errorf("the source says %v, and the read %v", c, err)
		}
	}
}

func TestPlanFromBeforeAnEvictionIsStale(t *testing.T) {
	r, _ := coldRig(t)
	var plain, lenient Plan
	r.st.Plan(Query{Count: 1}, &plain)
	r.st.Plan(Query{Count: 1, Lenient: true}, &lenient)
	r.st.segments[0].cold.Store(true)
	r.must(r.cfg.Disk.Remove(r.st.segments[0].logName))
	for _, p := range []*Plan{&plain, &lenient} {
		if suspect, err := p.ReadOrSuspect(new(Reply)); suspect != nil || !errors.Is(err, ErrStale) {
			t.Errorf("got %v, %v", suspect, err)
		}
	}
}
