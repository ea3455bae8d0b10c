package kafka

import (
	"errors"
	"hash/crc32"
	"maps"
	"slices"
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
//
// No request says for which node it is meant, and the client may get the true brokers from any node. So for as long as it may
// keep the false ones, its new connections get only those responses that are right for this node and for the missing ones.

const (
	javaName = "apache-kafka-java"
	// leaderCacheFrom is the version of Metadata that came with the cache.
	leaderCacheFrom = 13

	// A search has at least searchLookups lookups, lasts at least searchTime, and has no pause of searchPause.
	searchLookups = 5
	searchTime    = time.Second
	searchPause   = 5 * time.Second
	// standInTime is how long a stand-in goes on closing new connections at requests that any node can serve.
	standInTime = 500 * time.Millisecond
	// recallTime after a connection has listed a stand-in, the node closes it. A client that loses a connection reads the
	// brokers again, whatever its metadata.max.age.ms.
	recallTime = 5 * time.Minute
	// doubtTime leaves the client time for that.
	doubtTime = recallTime + time.Minute
	// standInsMax limits the clients that get a stand-in within doubtTime. Further ones wait as they do with Kafka.
	standInsMax = 4096
)

var errStandIn = errors.New("it may be meant for a node that is down or removed; the client will look up the right node")

// javaClient is the state of a connection from Java's client. Only exclusive requests use it.
type javaClient struct {
	name   clientName
	opened time.Time
	search brokerSearch
	dialed *standIn // that this connection may be meant for; may be nil
}

// newJavaClient returns nil for other clients. Java names itself only after its login.
func newJavaClient(r *request, q *kmsg.ApiVersionsRequest) *javaClient {
	if q.ClientSoftwareName != javaName {
		return nil
	}
	name := clientName{r.who.Actor.User, crc32.ChecksumIEEE([]byte(r.clientID))}
	return &javaClient{name: name, opened: time.Now(), dialed: r.server.standIns.find(name, r.correlation, time.Now())}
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
	if slices.ContainsFunc(c.live, func(n node) bool { return n.id != c.self.id && n.host == c.self.host && n.port == c.self.port }) {
		return nil // The client could reach a node that does not know of the stand-in.
	}
	// The ids of removed nodes are not recorded, but each node has got the lowest free one.
	view := r.conn.View()
	given := view.CountNodes() + view.CountRemovedDisks()
	for id := range membership.NodeID(membership.NodesMax) {
		if c.offline.Has(id) || int(id) < given && !c.all.Has(id) {
			missing = append(missing, node{id: int32(id), host: c.self.host, port: c.self.port})
		}
	}
	if len(missing) == 0 || !r.server.standIns.offer(j.name, r.correlation, missing, now) {
		return nil
	}
	j.search = brokerSearch{}
	if r.link.recall == nil {
		r.link.recall = time.AfterFunc(recallTime, r.link.Close)
	}
	return missing
}

func (c *connection) stopRecall() {
	if c.recall != nil {
		c.recall.Stop()
	}
}

// mayBeMisled reports whether the client may take this connection for one to another node. j may be nil.
func (j *javaClient) mayBeMisled() bool { return j != nil && j.dialed != nil }

// admits reports whether to serve a request. It ends a connection to a stand-in at a request that is meant for a certain node.
func (j *javaClient) admits(r *request) bool {
	var lists, aboutNode bool
	switch r.body.(type) {
	case *kmsg.ListGroupsRequest, *kmsg.ListTransactionsRequest:
		// These calls begin with the same lookup, and then insist on a response from each broker that it has listed.
		j.search, lists = brokerSearch{}, true
	case *kmsg.DescribeLogDirsRequest:
		aboutNode = true
	case *kmsg.ListOffsetsRequest, *kmsg.DeleteRecordsRequest, *kmsg.DescribeProducersRequest, *kmsg.WriteTxnMarkersRequest, *kmsg.DescribeConfigsRequest:
		// These name what they are about, so no response is wrong. Closing only makes the client look again.
	default:
		return true
	}
	if !j.mayBeMisled() {
		return true
	}
	s := r.server.standIns.use(j.dialed, time.Now())
	if !lists && !aboutNode && !j.opened.Before(s.closesUntil) {
		return true
	}
	r.hangUp(errStandIn)
	return lists && !s.mayCoordinate(r)
}

// clientName relates the connections of a client, which a load balancer may bring from several hosts. Another client with the
// same name may be taken for it.
type clientName struct {
	user uint32
	id   uint32 // a checksum, because a client id can be long
}

// standIn records that a client may have this node's address under other ids. standIns.mu guards it.
type standIn struct {
	ids membership.NodeSet
	// correlation is the lowest id of a request that has got the stand-in. Java counts the requests of all its connections
	// together, so a connection that begins with a lower one is of another client, such as a tool that has just started.
	correlation int32
	ends        time.Time
	closesUntil time.Time // zero until a connection is closed
}

// mayCoordinate reports whether one of the missing nodes may be back as the coordinator, so that its lists are not empty.
func (s *standIn) mayCoordinate(r *request) bool {
	r.refresh()
	primary := r.cluster().primary
	return primary < 0 || s.ids.Has(membership.NodeID(primary))
}

// isBefore compares correlation ids, which wrap around.
func isBefore(a, b int32) bool { return a-b < 0 }

type standIns struct {
	mu       sync.Mutex
	byClient map[clientName]*standIn
}

// offer begins a stand-in. It refuses for a while after the last one, so that other clients of that name can connect.
func (all *standIns) offer(name clientName, correlation int32, missing []node, now time.Time) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	maps.DeleteFunc(all.byClient, func(_ clientName, s *standIn) bool { return !now.Before(s.ends) })
	s := all.byClient[name]
	if s == nil && len(all.byClient) < standInsMax {
		s = &standIn{correlation: correlation}
		all.byClient[name] = s
	}
	if s == nil || now.Before(s.closesUntil.Add(standInTime)) {
		return false
	}
	if isBefore(correlation, s.correlation) {
		s.correlation = correlation
	}
	for _, n := range missing {
		s.ids = s.ids.With(membership.NodeID(n.id))
	}
	s.ends, s.closesUntil = now.Add(doubtTime), time.Time{}
	return true
}

func (all *standIns) find(name clientName, correlation int32, now time.Time) *standIn {
	all.mu.Lock()
	defer all.mu.Unlock()
	if s := all.byClient[name]; s != nil && now.Before(s.ends) && !isBefore(correlation, s.correlation) {
		return s
	}
	return nil
}

// use records that a call has arrived, and returns a copy.
func (all *standIns) use(s *standIn, now time.Time) standIn {
	all.mu.Lock()
	defer all.mu.Unlock()
	if s.closesUntil.IsZero() {
		s.closesUntil = now.Add(standInTime)
	}
	return *s
}
