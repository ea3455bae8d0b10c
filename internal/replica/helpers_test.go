package replica

import (
	"slices"
	"testing"

	"galgo/internal/replica/sched"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/cipher/ciphertest"
	"galgo/internal/storage/disk"
	"galgo/internal/vsr"
)

// manual is an Executor whose jobs run when the test says so.
type manual struct{ jobs []func() }

func (m *manual) Go(_ sched.Queue, job func() error, done func(error)) {
	m.jobs = append(m.jobs, func() { done(job()) })
}

// run runs the i-th job that waits.
func (m *manual) run(i int) {
	job := m.jobs[i]
	m.jobs = slices.Delete(m.jobs, i, i+1)
	job()
}

func (m *manual) runAll() {
	for len(m.jobs) > 0 {
		job := m.jobs[0]
		m.jobs = m.jobs[1:]
		job()
	}
}

// chain makes prepares that follow one another in group 1.
func chain(n, size int) []*vsr.Prepare {
	var parent vsr.Identity
	prepares := make([]*vsr.Prepare, n)
	for i := range prepares {
		p := &vsr.Prepare{Header: vsr.Header{Group: 1, Op: vsr.Op(i + 1), Parent: parent, Timestamp: uint64(i + 1)}, Body: make([]byte, size)}
		p.Finalize()
		prepares[i], parent = p, p.Identity
	}
	return prepares
}

// testVault, if set, encrypts the directories of all tests; see encrypted.
var testVault *cipher.Vault

// encrypted enables encryption until the test ends.
func encrypted(t testing.TB) {
	testVault = ciphertest.Ring(1).Vault([16]byte{9})
	t.Cleanup(func() { testVault = nil })
}

// holding is an Executor that holds back the jobs of some I/O queues.
type holding struct {
	now, held manual
	holds     func(sched.Queue) bool // nil: none
}

func (h *holding) Go(l sched.Queue, job func() error, done func(error)) {
	if h.holds != nil && h.holds(l) {
		h.held.Go(l, job, done)
		return
	}
	h.now.Go(l, job, done)
}

// stage writes the files that a completed checkpoint transfer leaves on disk.
func stage(t *testing.T, d disk.Disk, id vsr.GroupID, o vsr.Offer, b []byte) Staging {
	t.Helper()
	place := NewStaging(d, "transfer", id, testVault)
	if _, err := place.Begin(o); err != nil {
		t.Fatal(err)
	}
	for off := 0; off < len(b); off += ChunkSize {
		if err := place.Write(o, uint64(off), b[off:min(off+ChunkSize, len(b))]); err != nil {
			t.Fatal(err)
		}
	}
	if err := place.Finish(o); err != nil {
		t.Fatal(err)
	}
	return place
}
