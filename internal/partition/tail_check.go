package partition

import (
	"errors"
	"fmt"
	"slices"

	"galgo/internal/batch"
)

// A batch may stay in memory for days. Readers and write jobs verify it, off the loop, and
// raise Machine.suspect if it has changed. The host then calls CheckTail.

// ErrTailDamaged: a job wrote nothing, as one of its batches has changed in memory.
var ErrTailDamaged = errors.New("partition: a batch has changed in memory, and is read from the log again")

// verify checks the batches that the job is about to write.
func (j *WriteJob) verify() error {
	for _, b := range j.unverified {
		if err := batch.Batch(b).Validate(); err != nil {
			j.suspect.Store(true)
			return fmt.Errorf("%w: group %d: %w", ErrTailDamaged, j.cfg.Group, err)
		}
	}
	return nil
}

// addVerified is add for a batch from memory. Of its messages it verifies those that it adds.
func (r *Reply) addVerified(p *Plan, b batch.Batch) (full bool, err error) {
	if err := b.ValidateOutline(); err != nil {
		return false, err
	}
	head, err := peekRecord(b)
	if err != nil {
		return false, err
	}
	before := r.Count
	if full = r.add(p, b, &head); r.Count == before {
		return full, nil
	}
	to := uint32(r.Last-head.base) + 1
	return full, b.ValidateFrames(to-(r.Count-before), to)
}

// CheckTail finds the damaged batches in memory, if a reader or a job has met one. Those that
// their segments have are dropped. For the others it returns the operations, which are above the
// checkpoint: the host reads them from the log, and calls Refresh.
func (m *Machine) CheckTail() (dropped int, ops []uint64) {
	if !m.suspect.Load() {
		return 0, nil
	}
	m.suspect.Store(false)
	for i, r := range m.tail.live() {
		switch {
		case batch.Batch(r.body).Validate() == nil:
		case m.tail.first+uint64(i) < m.tail.written:
			dropped++
		case !r.asLogged:
			ops = append(ops, r.op)
		}
	}
	if dropped > 0 {
		m.Trim(0)
	}
	return dropped, ops
}

// Refresh replaces the batch of an operation by the one in the log, and reports whether that is
// sound. If not, it was damaged before it was sealed, and no replica has a better one. It is
// written as it is, so that the partition can go on; its readers are told of the damage.
func (m *Machine) Refresh(op uint64, body []byte) (sound bool) {
	sound = batch.Batch(body).Validate() == nil
	live := m.tail.live()
	if i := slices.IndexFunc(live, func(r tailBatch) bool { return r.op == op }); i >= 0 {
		live[i].body, live[i].asLogged = body, !sound
	}
	return sound
}
