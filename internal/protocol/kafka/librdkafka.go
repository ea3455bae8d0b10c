package kafka

import (
	"log/slog"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// isLibrdkafka recognizes librdkafka and its bindings, most of which replace its name with their own.
func isLibrdkafka(q *kmsg.ApiVersionsRequest) bool {
	return strings.HasPrefix(q.ClientSoftwareName, "confluent-kafka") || strings.Contains(q.ClientSoftwareName, "rdkafka") ||
		strings.Contains(q.ClientSoftwareVersion, "rdkafka")
}

// needsOfflineBrokers reports whether a Metadata response must also list the nodes that are down.
//
// Recent releases of librdkafka stop dialing a broker that a response omits. But a transactional producer keeps it as the
// coordinator of its group, and looks for another only after a failed dial, so it would hang. A pause between two
// transactions may have any length, so the node is listed for as long as it is down.
//
// Admin clients send ListGroups to every listed broker, and time out at one that is down. Most name no topic when they
// ask for the list, and the others are known once they have listed the groups.
func needsOfflineBrokers(r *request, q *kmsg.MetadataRequest) bool {
	return r.link.librdkafka && !r.link.listsGroups && len(q.Topics) > 0 && r.conn.View().CountTransactionalIDs() > 0
}

// offsetsTime is how long librdkafka may take from AddOffsetsToTxn to TxnOffsetCommit before it counts as hanging.
const offsetsTime = 3 * time.Second

// awaitOffsets closes the connection unless a transaction soon gets the offsets that its producer has announced.
//
// librdkafka may have dropped the broker that it keeps as the coordinator of the group, as it does when it has lost all
// nodes. It then waits without a timer, and looks again only when any of its connections opens or closes. A producer that
// was merely slow connects again, and goes on with its transaction.
func (c *connection) awaitOffsets(id string) {
	if !c.librdkafka {
		return
	}
	c.forgetOffsets()
	announced := c.conn.View().Op()
	c.offsetsDue = time.AfterFunc(offsetsTime, func() {
		view := c.conn.View()
		if begun := view.TransactionalID(id).OpenTransaction(); begun != 0 && !view.HasOffsetsAfter(begun, announced) {
			c.conn.Warn("connection closed at kafka.address: a transaction of librdkafka has announced offsets and sent none, which a new connection mends; the transaction stays open", slog.String("transactional_id", id))
			c.Close()
		}
	})
}

func (c *connection) forgetOffsets() {
	if c.offsetsDue != nil {
		c.offsetsDue.Stop()
	}
}

// lostAfter is how long librdkafka may keep asking for a coordinator that it has been told. It asks about once a second until it
// is connected, so a pause of this length ends a search.
const lostAfter = 10 * time.Second

// toldCoordinator is a request for a coordinator with its response.
type toldCoordinator struct {
	key, host string
	id, port  int32
}

// coordinatorSearch recognizes a librdkafka client that keeps using the former address of its coordinator.
//
// librdkafka takes the address only when the coordinator's id changes. If the same node gets another address, the client asks
// for ever and ignores the response. COORDINATOR_NOT_AVAILABLE makes it forget the id.
type coordinatorSearch struct {
	told        toldCoordinator
	first, last time.Time
	refused     bool
}

// record notes a response, and reports whether to refuse the request instead. It does so once for each search, because the
// refusal also interrupts a client that is merely slow to connect.
func (s *coordinatorSearch) record(told toldCoordinator, now time.Time) (refuse bool) {
	if told != s.told || now.Sub(s.last) >= lostAfter {
		*s = coordinatorSearch{told: told, first: now}
	}
	if s.last = now; s.refused || now.Sub(s.first) < lostAfter {
		return false
	}
	s.refused = true
	return true
}
