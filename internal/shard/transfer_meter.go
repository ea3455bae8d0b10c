package shard

import (
	"cmp"
	"sync"
	"time"

	"galgo/internal/partition"
	"galgo/internal/replica/sched"
	"galgo/internal/sys/clock"
)

// burstSeconds is how much unused time under the rate limit is saved up.
const burstSeconds = 0.1

// Intervals of a TransferMeter, in µs.
const (
	sampleEvery = uint64(time.Second / time.Microsecond)
	reportEvery = 10 * sampleEvery
)

// TransferMeter measures and throttles the checkpoint transfers to all shards of a node. It is safe
// for concurrent use.
type TransferMeter struct {
	clock sched.Clock

	mu     sync.Mutex
	status partition.TransferStatus
	bucket clock.Bucket // of requested bytes

	own, shared uint64 // limits; status.Limit is the lower one

	sampled, reported uint64 // times in µs
	sampledTotal      uint64
}

// TransferCounts is one partition's part of a partition.TransferStatus, or a change of that.
type TransferCounts struct {
	Partitions int
	NoSpace    int   // of them, those that wait for free disk space
	Done       int64 // bytes stored since Partitions was last 0
	Left       int64 // bytes of the known checkpoints that are still missing
}

// NewTransferMeter returns a meter with a rate limit; see SetLimit.
func NewTransferMeter(clock sched.Clock, limit uint64) *TransferMeter {
	m := &TransferMeter{clock: clock}
	m.setLimits(limit, 0)
	return m
}

// SetLimit sets this node's own rate limit in bytes per second. 0 means none.
func (m *TransferMeter) SetLimit(limit uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.setLimits(limit, m.shared)
}

// SetClusterLimit sets the limit that all nodes have. The lower of the two applies.
func (m *TransferMeter) SetClusterLimit(limit uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if limit != m.shared {
		m.setLimits(m.own, limit)
	}
}

func (m *TransferMeter) setLimits(own, shared uint64) {
	m.own, m.shared = own, shared
	m.status.Limit = min(cmp.Or(own, shared), cmp.Or(shared, own))
	m.bucket.Rate = float64(m.status.Limit)
	m.bucket.Used = m.bucket.Rate * burstSeconds
}

// Allow reports whether the rate limit permits a request for n bytes now, and if so counts it.
func (m *TransferMeter) Allow(n int) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.status.Limit == 0 {
		return true
	}
	now := time.UnixMicro(int64(m.clock.Now()))
	if now.Before(m.bucket.At) { // A clock that is set back must not stop the transfers.
		m.bucket.At = now
	}
	if m.bucket.Add(0, now) >= m.bucket.Rate*burstSeconds {
		return false
	}
	m.bucket.Add(float64(n), now)
	return true
}

// Add applies a change to the counts.
func (m *TransferMeter) Add(c TransferCounts) {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := &m.status
	if s.Partitions == 0 && c.Partitions > 0 {
		now := m.clock.Now()
		s.Done, m.sampled, m.reported, m.sampledTotal = 0, now, now, s.Total
	}
	s.Partitions, s.NoSpace, s.Done, s.Left = s.Partitions+c.Partitions, s.NoSpace+c.NoSpace, s.Done+uint64(c.Done), s.Left+uint64(c.Left)
	s.Total += uint64(c.Done)
	if s.Partitions == 0 {
		s.Rate = 0
	}
}

// Tick updates the rate. The shards call it while they have transfers. Once in a while it returns
// true to one of them, which then logs the status.
func (m *TransferMeter) Tick() (s partition.TransferStatus, report bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := m.clock.Now()
	if took := now - m.sampled; took >= sampleEvery { // if the clock went back, the difference wraps around
		rate := uint64(float64(m.status.Total-m.sampledTotal) * 1e6 / float64(took))
		if m.status.Rate > 0 {
			rate = (rate + 3*m.status.Rate) / 4
		}
		m.status.Rate, m.sampled, m.sampledTotal = rate, now, m.status.Total
	}
	if report = now-m.reported >= reportEvery; report {
		m.reported = now
	}
	return m.withTimeLeft(), report
}

// Status returns the current progress.
func (m *TransferMeter) Status() partition.TransferStatus {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.withTimeLeft()
}

func (m *TransferMeter) withTimeLeft() partition.TransferStatus {
	s := m.status
	if s.Rate > 0 {
		s.Seconds = min((s.Left+s.Rate-1)/s.Rate, 1<<32) // which fits into a time.Duration
	}
	return s
}
