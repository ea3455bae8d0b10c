package queue

import "testing"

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
