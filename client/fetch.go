package client

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"galgo"
	"galgo/internal/protocol/iggy/wire"
)

const (
	// fetchWait is how long a fetch waits at the server. It is below probeAfter, so an idle server never looks silent.
	fetchWait = 500 * time.Millisecond
	// fetchBytes limits the response to a fetch, unless its first message is larger. It holds several batches of a
	// Writer, because the server reads a batch twice if a response ends within it.
	fetchBytes = 4 << 20
	// Where a fetch cannot wait at the server, the pauses between empty ones double from the first to the second.
	pollDelayMin        = time.Millisecond
	pollIntervalDefault = 100 * time.Millisecond
)

var errNoFetches = galgo.Errorf(galgo.CodeFeatureUnavailable, lacksCall)

// readerState is what the readers of a client share.
type readerState struct {
	unsupportedOn atomic.Uint64 // the connection whose server has refused a command for readers
	members       sync.Map      // holds a membership for each group of an open Reader
}

// doReaderCall runs one of the commands for readers.
func doReaderCall(ctx context.Context, c *Client, k *call) (response, error) {
	connection := c.calls.pending.connection()
	if c.readers.unsupportedOn.Load() == connection {
		return response{}, errNoFetches
	}
	a, err := c.calls.do(ctx, k)
	if isUnsupported(err) {
		c.readers.unsupportedOn.Store(connection)
		return response{}, errNoFetches
	}
	return a, err
}

// waitOf returns how long the fetches of a client may wait. Over QUIC responses are read in order, so a fetch that
// waits would delay all other calls.
func waitOf(c *Client) time.Duration {
	o := &c.conn.opts
	if o.dial == nil && o.transport == QUIC {
		return 0
	}
	return min(fetchWait, o.responseTimeout/2, o.retryBudget/2)
}

// newFetch completes a request with its limits, and returns its call. The request may have a lower limit of bytes.
func newFetch(c *Client, command wire.Command, r *wire.FetchRequest, wait time.Duration) *call {
	r.Count, r.Wait = fetchBytes, fetchWaitOf(c, wait, cmp.Or(int(r.Wait.MaxBytes), fetchBytes), len(r.Targets))
	for i := range r.Targets {
		r.Targets[i].MaxBytes = r.Wait.MaxBytes
	}
	k := c.calls.newCall("fetch", command, r)
	k.waits = wait > 0
	return k
}

// fetchWaitOf returns the limits of a fetch whose response may have a number of bytes.
func fetchWaitOf(c *Client, wait time.Duration, bytes, targets int) wire.Wait {
	bytes = max(min(bytes, int(c.calls.frameMax))-fetchOverhead(targets), wire.DeferredBytesMin)
	µs := uint64(wait.Microseconds())
	return wire.Wait{For: µs, TimeLeft: µs + wire.ReplyMargin, MinCount: 1, MaxBytes: uint32(bytes)}
}

// fetchOverhead is the size of a response without its messages.
func fetchOverhead(targets int) int { return wire.HeaderSize + 4 + targets*wire.FetchSectionSize }
