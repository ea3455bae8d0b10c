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
