package kafka

import (
	"math"
	"time"
)

const (
	// franzName is the software name of franz-go in ApiVersions.
	franzName = "kgo"
	// unlistedBroker is an id that no Metadata response has.
	unlistedBroker = math.MaxInt32
	// A lookup counts as repeated between these times after the first. Earlier ones are the retries of one request. The
	// upper bound is long, because the lookups go round all brokers and seeds.
	repeatedFrom  = 3 * time.Second
	repeatedUntil = time.Minute
)

// repeatedLookup recognizes a producer of franz-go that keeps dialing the former address of its coordinator.
//
// franz-go takes only the id from FindCoordinator, and while it ends a transaction nothing makes it read the brokers again.
// An id that it does not know does, and it then asks once more. Its admin requests would fail instead, but a client that
// reaches its coordinator never repeats their lookup, so the state belongs to a connection.
type repeatedLookup struct {
	told       toldCoordinator
	first      time.Time
	redirected bool
}

// record notes a response, and reports whether it should have unlistedBroker. It does so once while the response is the same.
func (l *repeatedLookup) record(told toldCoordinator, now time.Time) (redirect bool) {
	if told != l.told || !l.redirected && now.Sub(l.first) > repeatedUntil {
		*l = repeatedLookup{told: told, first: now}
	}
	if l.redirected || now.Sub(l.first) < repeatedFrom {
		return false
	}
	l.redirected = true
	return true
}
