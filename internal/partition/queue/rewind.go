package queue

// A seek makes pinned messages unscanned, and the next scan puts most of them into the backlog. Their pins may be all that has
// kept them, so queue.rewound pins them until they leave the backlog. Its runs have the state that they get if retention takes
// the backlog around them.

// rewind precedes a seek to an offset.
func (q *queue) rewind(at uint64) {
	scheduled := &q.sets[Scheduled]
	if scheduled.runs > q.rewound.runs { // There may be millions, which need no change.
		q.rewound, *scheduled = *scheduled, q.rewound
	}
	q.rewound.remove(0, at)
	for s := Backlog + 1; s < Exported; s++ {
		for r := range q.sets[s].within(at, End) {
			if r.State != Scheduled && r.Cause != BadSchedule {
				r = Run{From: r.From, To: r.To, State: Ready}
			}
			q.rewound.insert(r)
		}
	}
}

// keepRewound gives the rewound messages below an offset their states, and returns how many of them were unscanned.
func (q *queue) keepRewound(below uint64, c clocks) (unscanned uint64) {
	for r := range q.rewound.within(0, below) {
		if r.State == Ready {
			r.Time = c.now(Ready)
		}
		unscanned += r.Len() - q.sets[Backlog].remove(r.From, r.To)
		q.sets[r.State].insert(r)
	}
	return unscanned
}
