package segment

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/zeebo/xxh3"

	"galgo/internal/message/batch"
	"galgo/internal/sys/buffer"
)

// sendShared appends batches to two stores: to the first with one op, and to the second with one each. It returns that op.
func sendShared(shared, separate *rig, rng *rand.Rand) Batch {
	var body []byte
	for range 2 + rng.IntN(5) {
		e := separate.stamp(makeBatch(separate.t, separate.sent, 1+rng.IntN(3), 8))
		separate.apply(e)
		body = append(body, e.Body...)
	}
	size := len(body)
	body = append(body, "their senders"...)
	op := Batch{Op: separate.op(), Body: body[:size], OpSize: len(body), Sum: xxh3.Hash128(body).Bytes()}
	at := 0
	for b := range batch.All(op.Body) {
		part := op
		part.Body, part.Follows = body[at:at+len(b)], at > 0
		shared.st.Append(part)
		at += len(b)
	}
	shared.checkTail()
	return op
}

// readAs returns the bytes that a query gets, and the number of messages in them.
func readAs(st *Store, q Query) ([]byte, uint32, error) {
	var p Plan
	var r Reply
	st.Plan(q, &p)
	err := p.Read(&r)
	return slices.Concat(r.Chunks...), r.Count, err
}

// exported returns the bytes of all segments. It reads each in two parts, of which the first has one batch.
func exported(st *Store) (all []byte, err error) {
	x, errEnough := NewExport(st, false), errors.New("enough")
	for i, s := range x.Segments {
		var first batch.Batch
		err = x.Read(i, 0, s.Base, s.Size, func(b batch.Batch) error {
			first = slices.Clone(b)
			return errEnough
		})
		if !errors.Is(err, errEnough) {
			return nil, err
		}
		all = append(all, first...)
		err = x.Read(i, uint64(len(first)), s.Base+uint64(first.MessageCount()), s.Size, func(b batch.Batch) error {
			all = append(all, b...)
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

func randomQuery(r *rig, rng *rand.Rand) Query {
	q := Query{From: rng.Uint64N(r.st.Next() + 1), Count: 1 + rng.Uint32N(40), Last: rng.IntN(4) == 0}
	if !q.Last && rng.IntN(3) == 0 {
		q.ByTime, q.From, q.First = true, startTime+rng.Uint64N(r.time-startTime+2), rng.Uint64N(1+r.st.At(0).Last)
	}
	if !q.Last && rng.IntN(3) == 0 {
		q.Bytes = 1 + rng.IntN(3000)
	}
	for _, e := range r.log {
		b := batch.Batch(e.Body)
		end := b.BaseOffset() + uint64(b.MessageCount())
		if q.Withheld == 0 && rng.IntN(100) == 0 {
			q.Withheld = r.st.Next() - end
		}
		if q.Bytes == 0 && rng.IntN(6) == 0 {
			q.Hidden = q.Hidden.Union(Ranges{{From: b.BaseOffset(), To: end}})
		}
	}
	return q
}

func TestRunsAreReadLikeSeparateBatches(t *testing.T) {
	for seed := range uint64(100) {
		rng := seeded(seed)
		shared, separate := newRig(t, smallConfig(newDisk())), newRig(t, smallConfig(newDisk()))
		for range 12 {
			sendShared(shared, separate, rng)
			if rng.IntN(4) == 0 {
				shared.must(errors.Join(shared.write(true), separate.write(true)))
			}
			for range 20 {
				q := randomQuery(separate, rng)
				want, wanted, errWant := readAs(separate.st, q)
				got, count, err := readAs(shared.st, q)
				if err != nil || errWant != nil || !bytes.Equal(got, want) {
					t.Fatalf("seed %d: %+v gets %d messages, %v; from separate ops %d, %v", seed, q, count, err, wanted, errWant)
				}
			}
			want, errWant := exported(separate.st)
			got, err := exported(shared.st)
			if err != nil || errWant != nil || !bytes.Equal(got, want) {
				t.Fatalf("seed %d: an export has %d bytes, %v; from separate ops %d, %v", seed, len(got), err, len(want), errWant)
			}
		}
		for reader, other := shared.st.Reader(func(error) {}), separate.st.Reader(func(error) {}); ; {
			got, at, err := reader.Next()
			want, wantAt, _ := other.Next()
			if err != nil || at != wantAt || !bytes.Equal(got, want) {
				t.Fatalf("seed %d: a reader gets %d bytes at %v, %v; from separate ops %d at %v", seed, len(got), at, err, len(want), wantAt)
			}
			if got == nil {
				break
			}
		}
	}
}

// The end of a segment divides the op of some seeds into two runs, of which the second has no sum.
func TestCorruptRunIsNeitherServedNorWritten(t *testing.T) {
	divided := false
	for seed := range uint64(6) {
		cfg := smallConfig(newDisk())
		cfg.SegmentSize = 1000
		shared, separate := newRig(t, cfg), newRig(t, cfg)
		op := sendShared(shared, separate, seeded(seed))
		for which, run := range slices.Clone(shared.st.tail.live()) {
			divided = divided || which > 0 && run.several
			for bit := 0; bit < 8*len(run.body); bit += 7 {
				shared.st.CorruptBatch(which, bit)
				got, _, err := readAs(shared.st, Query{Count: 100})
				if !errors.Is(err, ErrStale) {
					t.Fatalf("seed %d: with bit %d of run %d flipped, a poll gets %d bytes, %v", seed, bit, which, len(got), err)
				}
				_, err = exported(shared.st)
				if err == nil {
					t.Fatalf("seed %d: bit %d of run %d is exported flipped", seed, bit, which)
				}
				err = shared.write(true)
				if !errors.Is(err, ErrTailCorrupt) {
					t.Fatalf("seed %d: with bit %d of run %d flipped, a write gives %v", seed, bit, which, err)
				}
				shared.st.tail.live()[which] = run
			}
			shared.st.CorruptBatch(which, 8*batch.HeaderSize)
			shared.st.suspect.Store(true)
			_, ops := shared.st.CheckTail()
			shared.st.Refresh(op)
			got, _, err := readAs(shared.st, Query{Count: 100})
			if len(ops) != 1 || err != nil || !bytes.Equal(got, op.Body) {
				t.Fatalf("seed %d: after ops %v were read again, a poll gets %d of %d bytes, %v", seed, ops, len(got), len(op.Body), err)
			}
		}
	}
	if !divided {
		t.Error("no op had several batches in a second segment")
	}
}

// A read by time finds out only in the file that it begins at hidden batches. Their end may be in the tail, and have an index entry.
func TestReadByTimeSkipsHiddenBatchesIntoTheTail(t *testing.T) {
	cfg := smallConfig(newDisk())
	cfg.IndexInterval, cfg.TailBytes = 64, 1000
	r := newRig(t, cfg)
	for range 8 {
		r.send(1, 8)
	}
	r.must(r.write(true))
	got := r.query(Query{ByTime: true, From: startTime, Count: 8, Hidden: Ranges{{From: 0, To: 7}}})
	if len(got) != 1 || got[0].offset != 7 {
		t.Errorf("got %v, want offset 7", got)
	}
}

// Released memory is poisoned, so a user that did not hold it would fail its check.
func TestMemoryStaysUntilItsLastUserHasEnded(t *testing.T) {
	for name, begin := range map[string]func(r *rig, want []byte) (end func() error){
		"plan": func(r *rig, _ []byte) func() error {
			var p Plan
			r.st.Plan(Query{Count: 1}, &p)
			return func() error {
				var reply Reply
				defer p.Reset()
				defer reply.Reset()
				return p.Read(&reply)
			}
		},
		"reply": func(r *rig, want []byte) func() error {
			var p Plan
			var reply Reply
			r.st.Plan(Query{Count: 1}, &p)
			r.must(p.Read(&reply))
			p.Reset()
			return func() error {
				defer reply.Reset()
				if reply.Memory() < len(want) || !bytes.Equal(reply.Chunks[0], want) {
					return errors.New("it has other bytes, or does not count their memory")
				}
				return nil
			}
		},
		"write": func(r *rig, _ []byte) func() error {
			j := r.st.NextWrite(true)
			return func() error {
				err := j.Run()
				r.st.WriteDone(j, err)
				return err
			}
		},
		"export": func(r *rig, _ []byte) func() error {
			x := NewExport(r.st, true)
			return func() error { return x.Read(0, 0, 0, x.Segments[0].Size, func(batch.Batch) error { return nil }) }
		},
	} {
		r := newRig(t, smallConfig(newDisk()))
		want := r.stamp(makeBatch(t, 0, 1, 8)).Body
		body, memory := buffer.Join(want)
		r.apply(entry{Batch: Batch{Body: body, Memory: memory, Sum: xxh3.Hash128(body).Bytes()}})
		memory.Release()
		end := begin(r, want)
		r.sealEarly(0)
		r.truncate(0)
		err := end()
		if err != nil {
			t.Errorf("%s: after the tail has dropped the batch: %v", name, err)
		}
		if bytes.Equal(body, want) != (name == "export") { // An export has no end at which it could release.
			t.Errorf("%s: at the end, the memory has %x", name, body[:8])
		}
	}
}
