package queue

// Ration makes an op Crowded before it is proposed, and cuts what it could add beyond a floor, in bytes. The floor alone would
// not do, because it is checked before an op: a scan may be many times as large, and each lease may become a dead letter.
func (t *Table) Ration(op *Op, floor uint64) {
	op.Crowded, op.Floor = true, max(floor, FloorMin)
	if op.Floor >= FloorMax {
		op.Floor = 0
	}
	deadSize := op.Rules.Order.runSize()
	if op.Rules.Order != Unordered {
		deadSize += lineSize
	}
	op.Rules.LeasedMax = min(op.Rules.LeasedMax, uint32(op.floor()/deadSize))
	op.Scan = t.get(op.Queue).rationScan(op, deadSize)
}

// rationScan ends a scan at the first message that makes the queue full. If it ended sooner, the dispatcher would send the rest
// again and again. It leaves the runs of the op as they are, because others may be reading them.
func (q *queue) rationScan(op *Op, deadSize uint64) Scan {
	var taken uint64
	for i := range op.Steps {
		if s := &op.Steps[i]; s.Action == Take {
			taken += uint64(s.Count)
		}
	}
	scan, runSize, floor := op.Scan, op.Rules.Order.runSize(), op.floor()
	backlogRoom := floor - min(floor, q.backlogSize()) + runSize*min(taken, uint64(op.Rules.LeasedMax))
	parkedRoom := floor - min(floor, q.parkedSize())
	for i := firstEndingAfter(scan.Runs, q.next); i < len(scan.Runs); i++ {
		r := scan.Runs[i].Within(q.next, End)
		room, size, count := &parkedRoom, runSize, r.Len()
		switch {
		case r.State == Backlog, r.State == Scheduled && r.Time <= op.Time.Wall/1000:
			room, count = &backlogRoom, 1
		case r.State != Scheduled:
			size = deadSize + uint64(len(r.Reason))
		}
		fitting := *room / size
		if count <= fitting {
			*room -= count * size
			continue
		}
		last := scan.Runs[i]
		if room == &parkedRoom {
			last.To = r.From + fitting + 1
		}
		return Scan{scan.From, last.To, append(scan.Runs[:i:i], last)}
	}
	return scan
}
