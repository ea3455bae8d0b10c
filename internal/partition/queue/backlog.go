package queue

// Progress says how far a queue has come through the messages of its partition.
type Progress struct {
	Begun   uint64 // the first offset that is in the backlog or not scanned
	Scanned uint64 // see Status.Next
	UsedAt  uint64 // of the last start, seek or take, in µs
}

// Progresses yields the id and the progress of each queue.
func (t *Table) Progresses(yield func(uint32, Progress) bool) {
	for _, q := range t.queues {
		if !yield(q.id, q.progress()) {
			return
		}
	}
}

func (q *queue) progress() Progress {
	return Progress{Begun: min(q.sets[Backlog].lowest(), q.next), Scanned: q.next, UsedAt: q.usedAt}
}

// ExpireBelow makes all queues give up the messages below an offset that are not pinned, so that retention can remove them.
func (t *Table) ExpireBelow(below uint64, log *Log) {
	for _, q := range t.queues {
		q.lose(below, Backlog+1, q.keepRewound(below, t.clocks), log)
		q.sets[Exported].remove(0, below)
	}
}

// ExpiredBelow returns the highest offset for which ExpireBelow would change nothing.
func (t *Table) ExpiredBelow() uint64 {
	below := uint64(End)
	for _, q := range t.queues {
		below = min(below, q.progress().Begun, q.sets[Exported].lowest())
	}
	return below
}
