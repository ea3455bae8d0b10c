package queue

// unpackedRunSize is the bytes of a Run in an open page.
const unpackedRunSize = 64

func (q *queue) allSets(yield func(*runSet) bool) {
	for s := range q.sets {
		if !yield(&q.sets[s]) {
			return
		}
	}
	for _, set := range q.rewound {
		if !yield(set) {
			return
		}
	}
}

// Unpacked returns the bytes of the pages that are kept open for further changes. Size lacks them, and in a small queue they are
// several times as much. They differ among replicas.
func (t *Table) Unpacked() (bytes uint64) {
	for _, q := range t.queues {
		for set := range q.allSets {
			for _, p := range set.open {
				bytes += unpackedRunSize * uint64(cap(p.unpacked))
			}
		}
	}
	return bytes
}

// Pack frees what Unpacked counts. That changes the effect of no op.
func (t *Table) Pack() {
	for _, q := range t.queues {
		q.pack()
	}
}

func (q *queue) pack() {
	for set := range q.allSets {
		set.packDownTo(0)
	}
}
