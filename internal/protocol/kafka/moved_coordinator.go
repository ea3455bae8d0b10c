package kafka

import (
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// franzName is the software name of franz-go in ApiVersions.
	franzName = "kgo"
	// metadataAge is the default time after which both clients read the brokers again by themselves.
	metadataAge = 5 * time.Minute
	// unlistedBroker is an id that no Metadata response has.
	unlistedBroker = math.MaxInt32
)

// correctFormerAddress returns the response to a lookup of the coordinator n. It differs from n only for a client that
// seems to dial an address that n has left.
//
// A consumer of librdkafka takes the address only when the coordinator's id changes, and an error makes it forget the id.
// The producers of librdkafka and franz-go take only the id, and an unknown one makes them read the brokers again. With
// franz-go a program can also look up a coordinator itself, and would believe that id, so it gets it only after a move.
func (r *request) correctFormerAddress(q *kmsg.FindCoordinatorRequest, n node, now time.Time) (_ node, _ *kerr.Error, why string) {
	kind, key := q.CoordinatorType, q.CoordinatorKey
	if len(q.CoordinatorKeys) == 1 {
		key = q.CoordinatorKeys[0]
	}
	times, moved := searchTimesOf[kind], kind == ofTransaction && now.Sub(n.movedAt) < metadataAge
	if r.link.librdkafka && moved { // If the former address drops packets, it asks only every 30 s.
		times.grace = 0
	}
	switch {
	case key == "" || !r.link.librdkafka && !(r.link.franz && moved):
	case !r.link.searches[kind].record(toldCoordinator{key, n.host, n.id, n.port}, times, now):
	case kind == ofGroup:
		return n, kerr.CoordinatorNotAvailable, "this client may be using a former address of its coordinator; ask again"
	default:
		n.id = unlistedBroker
	}
	return n, nil, ""
}

// searchTimes tell the lookups of a client that cannot reach its coordinator from ordinary ones.
type searchTimes struct {
	grace time.Duration // how long a client may ask while it connects
	pause time.Duration // without a lookup, which ends a search
}

// searchTimesOf is indexed by the kind of coordinator. A consumer asks about once a second until it is connected, and
// rarely from then on. A producer asks only after a failed dial, and at any of its connections.
var searchTimesOf = [...]searchTimes{
	ofGroup:       {grace: 10 * time.Second, pause: 10 * time.Second},
	ofTransaction: {grace: 3 * time.Second, pause: 2 * time.Minute},
}

// toldCoordinator is a request for a coordinator with its response.
type toldCoordinator struct {
	key, host string
	id, port  int32
}

// coordinatorSearch is a series of lookups on one connection that have had the same response.
type coordinatorSearch struct {
	told      toldCoordinator
	last, due time.Time
	grace     time.Duration
}

// record notes a lookup, and reports whether the client needs a correction. One may not be enough, because its
// response may be lost. But each interrupts a client that is merely slow to connect, so they become rarer.
func (s *coordinatorSearch) record(told toldCoordinator, times searchTimes, now time.Time) (stuck bool) {
	if told != s.told || now.Sub(s.last) >= times.pause {
		*s = coordinatorSearch{told: told, due: now.Add(times.grace), grace: times.grace}
	}
	if s.last = now; now.Before(s.due) {
		return false
	}
	s.grace = max(4*s.grace, 10*time.Second)
	s.due = now.Add(s.grace)
	return true
}
