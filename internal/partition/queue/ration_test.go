package queue

import (
	"bytes"
	"testing"
)

func TestARationedScanEndsWhereTheQueueIsFull(t *testing.T) {
	for name, c := range map[string]struct {
		run     Run
		next    uint64
		stopped bool
	}{
		"backlog": {Run{}, FloorMin/(runSize+keySize) + 1, false},
		"delayed": {Run{State: Scheduled, Time: TimeMax}, FloorMin/(runSize+keySize) + 1, true},
		"dead":    {Run{State: Dead}, FloorMin/(runSize+keySize+lineSize) + 1, true},
	} {
		p := newPrimary(t, 0)
		p.log.End = 1000
		op := &Op{Rules: Rules{LeasedMax: LeasedMax, Order: DeadPass}, Time: p.time, Scan: Scan{To: p.log.End}}
		for r := c.run; r.To < p.log.End; {
			r.From, r.To, r.Key = r.To, r.To+1, r.To+1
			op.Scan.Runs = append(op.Scan.Runs, r)
		}
		p.Ration(op, 0)
		decoded, err := DecodeOp(op.Append(nil))
		if err != nil {
			t.Fatal(err)
		}
		reply, _ := p.Apply(decoded, &p.log)
		if s := reply.Status; s.Next != c.next || !s.Full || s.IsStopped() != c.stopped {
			t.Errorf("%s: got %+v, want %+v", name, s, c)
		}
		open, before := p.Unpacked(), p.Append(nil)
		p.Pack()
		if open == 0 || p.Unpacked() > 0 || !bytes.Equal(p.Append(nil), before) {
			t.Errorf("%s: packing leaves %d of %d bytes, or changes the queue", name, p.Unpacked(), open)
		}
	}
}
