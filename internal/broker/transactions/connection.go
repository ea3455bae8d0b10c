package transactions

import "sync/atomic"

// Connection finds out whether an end without a new epoch is meant for the open transaction.
//
// Such a request does not name its transaction, so a copy that was delayed in the network could end the next one
// (KAFKA-17754). But a client gives up a connection before it retries elsewhere, and begins a transaction only when the
// last one has ended. So an end is meant for a transaction that began before the first response of its connection, or for
// which the connection has added something. Any goroutine may call the methods.
type Connection struct {
	responded atomic.Bool
	begunBy   atomic.Uint64 // the connection may end the transactions that had begun by this op
}

// Responds must be called before each response is sent, with the last op of the metadata that the node has applied.
func (c *Connection) Responds(op func() uint64) {
	if !c.responded.Load() {
		c.Added(op())
		c.responded.Store(true)
	}
}

// Added records that a request of the connection has added partitions or offsets to a transaction.
func (c *Connection) Added(begun uint64) {
	for old := c.begunBy.Load(); old < begun && !c.begunBy.CompareAndSwap(old, begun); old = c.begunBy.Load() {
	}
}

func (c *Connection) mayEnd(begun uint64) Refusal {
	switch {
	case begun <= c.begunBy.Load():
		return 0
	case !c.responded.Load(): // Only a client that still uses the connection gets this response and retries.
		return Busy
	}
	return Reconnect
}
