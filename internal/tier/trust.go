package tier

import (
	"maps"
	"sync"
	"time"

	"galgo/internal/partition"
	"galgo/internal/sys/clock"
)

const (
	// verifiedFor is how long the primary relies on its last read of an upload when it evicts the file.
	verifiedFor = time.Hour
	// suspectsMax bounds the uploads that wait for a check.
	suspectsMax = 1024
)

// trust knows which uploads this node has read lately, and which are suspect. It is safe for concurrent use.
type trust struct {
	clock clock.Clock

	mu       sync.Mutex
	verified map[partition.Upload]time.Time
	pruneAt  int
	suspects map[partition.Upload]int // the number of reports
	failedAt map[partition.Upload]int // the first block that may have failed the last download
}

func newTrust(c clock.Clock) *trust {
	return &trust{clock: c, verified: make(map[partition.Upload]time.Time), suspects: make(map[partition.Upload]int), failedAt: make(map[partition.Upload]int)}
}

func (x *trust) noteVerified(u partition.Upload) {
	x.mu.Lock()
	defer x.mu.Unlock()
	now := x.clock.Now()
	if x.verified[u] = now; len(x.verified) > x.pruneAt {
		maps.DeleteFunc(x.verified, func(_ partition.Upload, at time.Time) bool { return now.Sub(at).Abs() >= verifiedFor })
		x.pruneAt = 2 * len(x.verified)
	}
}

// needsRead reports whether an eviction must read all of an upload (O4). With too many suspects, any may be one.
func (x *trust) needsRead(u partition.Upload, leads bool) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return (leads || len(x.suspects) >= suspectsMax) && x.clock.Now().Sub(x.verified[u]).Abs() >= verifiedFor
}

// suspect reports whether the upload has just become one.
func (x *trust) suspect(u partition.Upload) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	delete(x.verified, u)
	if x.suspects[u] > 0 || len(x.suspects) < suspectsMax {
		x.suspects[u]++
	}
	return x.suspects[u] == 1
}

func (x *trust) reports(u partition.Upload) int {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.suspects[u]
}

func (x *trust) isSuspect(u partition.Upload) bool { return x.reports(u) > 0 }

// clearSuspect follows a check that began after that many reports. A later one may be about an object that it had read already.
func (x *trust) clearSuspect(u partition.Upload, reports int) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.suspects[u] == reports {
		delete(x.suspects, u)
	}
}

func (x *trust) allSuspects() map[partition.Upload]bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	all := make(map[partition.Upload]bool, len(x.suspects))
	for u := range x.suspects { // order-free: it fills a set
		all[u] = true
	}
	return all
}

func (x *trust) forget(suspects map[partition.Upload]bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	maps.DeleteFunc(x.suspects, func(u partition.Upload, _ int) bool { return suspects[u] })
}

func (x *trust) noteFailedBlock(u partition.Upload, block int) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if len(x.failedAt) >= 2*suspectsMax { // Those of deleted segments would stay for ever.
		clear(x.failedAt)
	}
	x.failedAt[u] = block
}

func (x *trust) takeFailedBlock(u partition.Upload) (block int, ok bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	block, ok = x.failedAt[u]
	delete(x.failedAt, u)
	return block, ok
}
