package kafka

import (
	"errors"
	"net/netip"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/vsr/membership"
)

// From 4.0 on, Java's admin client caches the leaders of partitions. Unless it has the fix of KAFKA-20673, it looks one up
// again only after a request that it has sent has failed. If that node is gone, it sends nothing, and asks for the brokers ten
// times a second until the call times out. Kafka Connect stands still meanwhile.
//
// A node that sees such a search stands in for the missing nodes: one response lists them at its own address. The client
// connects and sends its request, the node closes that connection, and the client looks up the leader and the brokers again.
// Serving the request would leave the client with its stale leader, and with a connection to another node than it believes.

const (
	javaName = "apache-kafka-java"
	// leaderCacheFrom is the version of Metadata that came with the cache.
	leaderCacheFrom = 13

	// A search has at least searchLookups lookups, lasts at least searchTime, and has no pause of searchPause.
	searchLookups = 5
	searchTime    = time.Second
	searchPause   = 5 * time.Second
	// standInTime is how long a client may still dial a stand-in after that has closed a connection.
	standInTime = 500 * time.Millisecond
)

var errStandIn = errors.New("it may be meant for a node that is down or removed; the client will look up the right node")

// javaClient is the state of a connection from Java's client. Only exclusive requests use it.
type javaClient struct {
	name    clientName
	opened  time.Time
	search  brokerSearch
	offered *standIn // that this connection has listed; may be nil
	dialed  *standIn // that this connection may be meant for; may be nil
}

// newJavaClient returns nil for other clients.
func newJavaClient(r *request, q *kmsg.ApiVersionsRequest) *javaClient {
	if q.ClientSoftwareName != javaName {
		return nil
	}
	name := clientName{r.conn.Fetcher().Host, r.clientID}
	return &javaClient{name: name, opened: time.Now(), dialed: r.server.standIns.find(name, time.Now())}
}

// brokerSearch is a series of Metadata requests without topics.
type brokerSearch struct {
	first, last time.Time
	lookups     int
}

func (s *brokerSearch) record(now time.Time) (stuck bool) {
	if now.Sub(s.last) >= searchPause {
		*s = brokerSearch{first: now}
	}
	s.last = now
	s.lookups++
	return s.lookups >= searchLookups && now.Sub(s.first) >= searchTime
}

// standInBrokers returns the brokers that a Metadata response must list besides the live ones.
func standInBrokers(r *request, q *kmsg.MetadataRequest, c *cluster) (missing []node) {
	j, now := r.link.java, time.Now()
	if j == nil || q.Version < leaderCacheFrom || wantsAllTopics(q) || len(q.Topics) > 0 || !j.search.record(now) {
		return nil
	}
	// The ids of removed nodes are not recorded, but each node has got the lowest free one.
	view := r.conn.View()
	given := view.CountNodes() + view.CountRemovedDisks()
	for id := range membership.NodeID(membership.NodesMax) {
		if c.offline.Has(id) || int(id) < given && !c.all.Has(id) {
			missing = append(missing, node{id: int32(id), host: c.self.host, port: c.self.port})
		}
	}
	if len(missing) == 0 || !r.server.standIns.offer(j, now) {
		return nil
	}
	j.search = brokerSearch{}
	return missing
}

// admits reports whether to serve a request. It ends a connection to a stand-in at a request that is meant for a certain node.
func (j *javaClient) admits(r *request) bool {
	lists := false
	switch kmsg.Key(r.api.key) {
	case kmsg.ListGroups, kmsg.ListTransactions:
		// These calls begin with the same lookup, and then insist on a response from each broker that it has listed.
		// On an older connection, the node for which they are meant may be back.
		j.search, lists = brokerSearch{}, time.Since(j.opened) < searchTime
	case kmsg.ListOffsets, kmsg.DeleteRecords, kmsg.DescribeProducers, kmsg.WriteTxnMarkers, kmsg.DescribeLogDirs, kmsg.DescribeConfigs:
	default:
		return true
	}
	if j.dialed == nil {
		return true
	}
	r.server.standIns.expire(j.dialed, time.Now())
	r.hangUp(errStandIn)
	return lists
}

// clientName is all that relates the connections of a client. Another client with the same name may be taken for it, and
// then has to connect again.
type clientName struct {
	host netip.Addr
	id   string
}

// standIn records that a client may have this node's address under other ids. standIns.mu guards it.
type standIn struct {
	ends        time.Time // zero until a connection is closed
	connections int       // that have listed it
}

// standIns has at most one entry for each connection. A client that loses a connection reads the brokers again.
type standIns struct {
	mu       sync.Mutex
	byClient map[clientName]*standIn
}

// offer begins a stand-in. It refuses for a while after the last one, so that other clients of that name can connect.
func (all *standIns) offer(j *javaClient, now time.Time) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	if j.offered == nil {
		if j.offered = all.byClient[j.name]; j.offered == nil {
			j.offered = new(standIn)
			all.byClient[j.name] = j.offered
		}
		j.offered.connections++
	}
	if now.Before(j.offered.ends.Add(standInTime)) {
		return false
	}
	j.offered.ends = time.Time{}
	return true
}

func (all *standIns) find(name clientName, now time.Time) *standIn {
	all.mu.Lock()
	defer all.mu.Unlock()
	if s := all.byClient[name]; s != nil && (s.ends.IsZero() || now.Before(s.ends)) {
		return s
	}
	return nil
}

func (all *standIns) expire(s *standIn, now time.Time) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if s.ends.IsZero() {
		s.ends = now.Add(standInTime)
	}
}

// forget is called when a connection has ended.
func (all *standIns) forget(c *connection) {
	j := c.java
	if j == nil || j.offered == nil {
		return
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	if j.offered.connections--; j.offered.connections == 0 {
		delete(all.byClient, j.name)
	}
}
