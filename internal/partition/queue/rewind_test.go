package queue

import (
	"slices"
	"testing"
)

// rewoundQueue has sought to offset 1 of 8. Offsets 0 and 2 were dead, 3 leased, and 6 scheduled.
func rewoundQueue(t *testing.T) (p *primary, scan []Run) {
	p = newPrimary(t, 0)
	scan = []Run{{From: 1, To: 6}, {From: 6, To: 7, State: Scheduled, Time: p.time.Wall/1000 + day}, {From: 7, To: 8}}
	p.scan(Run{To: 1})
	p.scan(scan...)
	p.do(take(1, 4))
	p.do(p.ack(Accept, 1, 1, 2), p.ack(Reject, 1, 0, 3))
	p.do(Step{Action: Seek, From: 1}, Step{Action: Seek, From: 1})
	p.pins(4)
	return p, scan
}

// pins counts the pinned messages after a checkpoint.
func (p *primary) pins(want uint64) {
	p.Helper()
	table, err := DecodeTable(p.Append(nil), p.log.End)
	if got, _ := table.Pins(0, End).Pinned(0, End); err != nil || got != want {
		p.Fatalf("%d pins, want %d; %v", got, want, err)
	}
}

func TestSeekKeepsPins(t *testing.T) {
	for _, scans := range []bool{false, true} {
		p, scan := rewoundQueue(t)
		if scans {
			p.scan(scan...)
		}
		p.pins(4)
		p.ExpireBelow(8, &p.log)
		p.pins(4)
		p.expect(take(1, 9), "2-4#1")
		if p.holds(Scheduled, "6-7"); p.status.Removed != 4 {
			t.Errorf("scanned %t: %d removed, want 4", scans, p.status.Removed)
		}
	}
}

func TestPinsOfASeekEnd(t *testing.T) {
	p, scan := rewoundQueue(t)
	p.scan(scan...)
	p.expect(take(1, 2), "1-3#1")
	p.do(p.ack(Accept, 1, 1, 3))
	p.pins(3)
	p.do(Step{Action: Seek, From: 4})
	p.pins(2)
	p.scan(scan[2])
	p.pins(1)

	p, _ = rewoundQueue(t)
	p.Purge(&p.log)
	p.pins(0)
}

func TestRestoreKeepsThePinsOfASeek(t *testing.T) {
	for scanned := range 3 {
		p, scan := rewoundQueue(t)
		if scanned > 0 {
			p.scan(scan[:scanned]...)
		}
		p.log.End = 8
		parts := slices.Collect(p.Parts(0, 0, 8))
		p.Table = Table{}
		for _, part := range slices.Repeat(parts, 2) {
			if decoded, err := DecodePart(part.Append(nil)); err != nil || !p.Restore(decoded, &p.log) {
				t.Fatalf("%+v is refused: %v", part, err)
			}
		}
		p.ExpireBelow(8, &p.log)
		p.pins(4)
		p.holds(Scheduled, "6-7")
	}
}

func TestManySeeksKeepTheirPins(t *testing.T) {
	const messages = 2 * rewoundSetsMax
	p := newPrimary(t, messages)
	for i := range uint32(messages) { // Each seek leaves a set with one message.
		p.do(take(1, messages-i))
		p.do(Step{Action: Seek})
		p.scan(Run{To: messages})
		p.pins(messages)
	}
}

// manyDeadLetters has a run for every second offset.
func manyDeadLetters(t testing.TB, scans int) *primary {
	p, runs := newPrimary(t, 0), make([]Run, ScanRunsMax)
	for range scans {
		for i := range runs {
			from := p.status.Next + uint64(2*i+1)
			runs[i] = Run{From: from, To: from + 1, State: Dead, Cause: Rejected}
		}
		p.scan(runs...)
	}
	return p
}

func TestManyPinsOfASeekAreMovedInPortions(t *testing.T) {
	p := manyDeadLetters(t, 3)
	packed := &p.get(0).sets[Dead].pages[0].packed[0]
	if p.do(Step{Action: Seek}); packed != &p.get(0).rewound[0].pages[0].packed[0] {
		t.Error("the seek has packed the runs again")
	}
	for ready := uint64(0); ready < 3*ScanRunsMax; {
		p.ExpireBelow(min(p.ExpirableBelow(), p.log.End), &p.log)
		moved := p.Status(0).Messages[Ready] - ready
		if ready += moved; moved == 0 || moved > expiredPagesMax*pageRunsMax {
			t.Fatalf("a truncation moves %d runs", moved)
		}
	}
}

func BenchmarkSeekOverAMillionDeadLetters(b *testing.B) {
	for b.Loop() {
		b.StopTimer()
		p := manyDeadLetters(b, 1<<20/ScanRunsMax)
		b.StartTimer()
		p.do(Step{Action: Seek})
	}
}
