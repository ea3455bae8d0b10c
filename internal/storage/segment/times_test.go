package segment

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/testutil/testenv"
)

func TestTimeBounds(t *testing.T) {
	for ms, want := range map[int64]int64{
		compression.NoTime: -1, -1: -1, 0: 0, 1_700_000_000_000: 1_700_000_000_000, 1<<47 - 3: 1<<47 - 3, 1<<47 - 2: 1<<47 - 1,
		1 << 60: 1<<60 + 0xffff, math.MaxInt64 - 1: math.MaxInt64, compression.AnyTime: compression.AnyTime,
	} {
		got := boundOf(ms)
		if got.ms() != want || got >= 1<<48 {
			t.Errorf("the bound of %d is %d (%x), want %d", ms, got.ms(), got, want)
		}
	}
}

// timesRig sends messages with chosen times, and has a page of the index for every 64 batches.
type timesRig struct {
	*rig
	disk     *memdisk.Disk
	upgraded bool
	times    []int64 // by offset
	cold     ColdSource
}

func newTimesRig(t *testing.T, segmentSize uint64) *timesRig {
	r := &timesRig{disk: newDisk(), upgraded: true}
	cfg := smallConfig(r.disk)
	cfg.SegmentSize, cfg.IndexInterval, cfg.IndexesTimes = segmentSize, 300, func() bool { return r.upgraded }
	r.rig = newRig(t, cfg)
	return r
}

// sendAt compresses a batch as release 0.5.0 did, which does not show its times, unless isPlain.
func (r *timesRig) sendAt(isPlain bool, times ...int64) {
	var messages []galgo.Message
	for _, ms := range times {
		messages = append(messages, galgo.Message{ID: galgo.MessageID{1}, Payload: make([]byte, 100), Timestamp: uint64(ms) * 1000})
	}
	b, err := batch.Append(nil, messages)
	r.must(err)
	if !isPlain {
		b = (*compression.Pool)(nil).Compress(b, compression.Zstd)
	}
	r.apply(r.stamp(b))
	r.times = append(r.times, times...)
}

// search returns the first offset from one on with a time, or the end, and how many offsets it would have read in vain.
func (r *timesRig) search(from uint64, notBefore int64) (offset uint64, inVain int) {
	r.t.Helper()
	var p Plan
	var reply Reply
	for steps := 0; from < r.st.Next(); steps++ {
		r.st.Plan(Query{From: from, SkipsOlder: true, NotBefore: notBefore}, &p)
		p.Cold = r.cold
		err := p.Read(&reply)
		_, pending := errors.AsType[*Pending](err)
		if pending && steps < 1000 {
			continue
		}
		r.must(err)
		if p.Times.From < from || p.Times.To <= from || p.Times.From > p.Times.To || p.Times.Passed >= notBefore {
			r.t.Fatalf("the range for time %d from offset %d is %+v", notBefore, from, p.Times)
		}
		for offset = from; offset < p.Times.To; offset++ {
			switch {
			case offset < p.Times.From && r.times[offset] > p.Times.Passed:
				r.t.Fatalf("the range for time %d from offset %d is %+v, but offset %d has the time %d", notBefore, from, p.Times, offset, r.times[offset])
			case offset < p.Times.From:
			case r.times[offset] >= notBefore:
				return offset, inVain
			default:
				inVain++
			}
		}
		from = p.Times.To
	}
	return from, inVain
}

func TestASearchByTimePassesOnlyOlderMessages(t *testing.T) {
	for seed := range testenv.Rounds(uint64(6)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			if seed%2 == 1 {
				encrypted(t)
			}
			r, rng := newTimesRig(t, []uint64{4 << 10, 90 << 10, 1 << 20}[seed%3]), seeded(seed)
			r.upgraded = false
			for round := range 24 {
				r.upgraded = round >= 6
				r.sendRandomTimes(rng)
				r.disturb(rng)
				for range 8 {
					r.search(rng.Uint64N(r.st.Next()), 1+rng.Int64N(int64(len(r.times))+300))
				}
			}
			r.must(r.save())
			for range 40 {
				_, inVain := r.search(0, 1+rng.Int64N(int64(len(r.times))+300))
				if inVain > 8 { // The interval of the message, and the last one, which a restart may have divided.
					t.Fatalf("a search reads %d messages in vain", inVain)
				}
			}
		})
	}
}

// sendRandomTimes sends times that mostly ascend.
func (r *timesRig) sendRandomTimes(rng *rand.Rand) {
	for range 1 + rng.IntN(50) {
		times := make([]int64, 1+rng.IntN(3))
		for i := range times {
			times[i] = max(int64(len(r.times))+rng.Int64N(5), 1)
			if rng.IntN(100) == 0 {
				times[i] = 1 + rng.Int64N(int64(len(r.times))+300)
			}
		}
		r.sendAt(rng.IntN(10) > 0, times...)
	}
}

func (r *timesRig) disturb(rng *rand.Rand) {
	switch rng.IntN(6) {
	case 0:
		r.must(r.write(true))
	case 1:
		r.must(r.save())
	case 2:
		r.restart()
	case 3:
		r.must(r.save())
		s := r.st.segments[rng.IntN(r.st.Len())]
		f, err := r.disk.Open(s.indexName)
		r.must(err)
		r.must(errors.Join(f.WriteAt([]byte{0xff, 0xfe}, indexPos(rng.Uint32N(s.onDisk))+22), f.Close()))
		r.restart()
	}
}

func (r *timesRig) restart() {
	r.must(r.st.Close())
	r.must(r.reopen(r.disk))
}

// spoilLogs makes every read of a log fail, except in its last kilobyte.
func (r *timesRig) spoilLogs() {
	for _, s := range r.st.segments {
		f, err := r.disk.Open(s.logName)
		r.must(err)
		r.must(errors.Join(f.WriteAt(make([]byte, s.size-min(s.size, 1<<10)), 0), f.Close()))
	}
}

func TestASearchByTimeReadsAnIntervalOnlyOnce(t *testing.T) {
	for name, isNew := range map[string]bool{"written with the segment": true, "of an earlier release": false} {
		t.Run(name, func(t *testing.T) {
			r := newTimesRig(t, 90<<10)
			r.upgraded = isNew
			for ms := range int64(500) {
				r.sendAt(true, 1+ms)
			}
			r.must(r.save())
			r.restart()
			if !isNew {
				r.upgraded = true
				r.search(0, 1000)
				r.restart()
			}
			r.spoilLogs()
			offset, inVain := r.search(0, 480)
			if offset != 479 || inVain != 0 {
				t.Errorf("offset %d, after %d others; want 479 at once", offset, inVain)
			}
		})
	}
}

func TestThePreviousReleaseReadsTheIndexUntilTheUpgrade(t *testing.T) {
	r := newTimesRig(t, 1<<20)
	r.upgraded = false
	for ms := range int64(100) {
		r.sendAt(ms%2 == 0, 1+ms, 1+ms, 1+ms)
	}
	r.must(r.save())
	r.search(0, 1000)
	s := r.st.segments[0]
	stored := r.disk.Bytes(s.indexName)
	for i := range s.onDisk {
		e, err := decodeIndexEntry(stored[indexPos(i):indexPos(i+1)], s.indexIdentity(r.cfg.IndexInterval).seed(), i)
		if err != nil || e.newest != unknownBound {
			t.Fatalf("entry %d is %+v, %v", i, e, err)
		}
	}
}

func TestASearchByTimeLoadsOnlyTheColdSegmentsThatMayHaveIt(t *testing.T) {
	plain, source := coldRig(t)
	r := &timesRig{rig: plain, cold: source}
	for range r.st.Next() {
		r.times = append(r.times, startTime/1000)
	}
	for _, s := range r.st.segments {
		s.upload.Newest, s.times = startTime/1000, segmentTimes{interval: compression.AnyTime, page: compression.AnyTime}
		s.cold.Store(true)
	}
	r.st.segments[2].upload.Newest++ // as with a bound that is not exact
	end, inVain := r.search(0, startTime/1000+1)
	if end != r.st.Next() || inVain != 0 {
		t.Errorf("a time after all is at offset %d, after %d others", end, inVain)
	}
	source.err = errors.New("a block is loaded again")
	r.search(0, startTime/1000+1)
	source.err = nil
	offset, _ := r.search(50, startTime/1000)
	if offset != 50 {
		t.Errorf("the time of all messages is at offset %d, want 50", offset)
	}
}
