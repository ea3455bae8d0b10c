package fetch

import (
	"context"

	"golang.org/x/sync/semaphore"

	"galgo/internal/partition"
)

// defaultReadMemory is for a Config that names no limit.
const defaultReadMemory = 512 << 20

// readMemory limits the memory into which files are being read. A read loads whole batches to verify them, however few of their
// messages it wants, so the reservation for its response does not cover that.
type readMemory struct {
	free *semaphore.Weighted
	size int64
}

// read runs the plan of m.
func (r *readMemory) read(m *Messages) (suspect *partition.Position, _ error) {
	m.share.readMemory, m.Gate = r, &m.share
	defer func() {
		m.share.release()
		m.Gate = nil
	}()
	return m.plan.ReadOrSuspect(&m.Reply)
}

// readShare is the share of one read. It implements segment.WindowGate.
type readShare struct {
	*readMemory
	held int64
}

// Admit first gives back the last share, because two reads that hold one could wait for each other. Holders never wait for
// a client or another node, so nothing cancels the wait.
func (h *readShare) Admit(bytes int) {
	h.release()
	h.held = min(int64(bytes), h.size)
	_ = h.free.Acquire(context.Background(), h.held)
}

func (h *readShare) release() {
	if h.held > 0 {
		h.free.Release(h.held)
		h.held = 0
	}
}
