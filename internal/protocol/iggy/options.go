package iggy

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"galgo/internal/codec"
	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/protocol/listener"
)

// Defaults of Options.
const (
	DefaultInflightSends   = 256
	DefaultInflightBytes   = 128 << 20
	DefaultReplyQueueBytes = 1 << 20
	DefaultFrameTimeout    = 30 * time.Second
	DefaultWriteTimeout    = 30 * time.Second
)

// Fixed bounds of the edge.
const (
	// readBufferSize holds a header and the body of most requests, so that they
	// take one read. Larger bodies are read straight into their own buffer.
	readBufferSize = 4 << 10
	// localBodyMax is more than the fields of any command that is not replicated.
	localBodyMax = 2 << 10
	// unboundFrameMax bounds the frames that a connection without a session can
	// make the server keep, and sign-ins and sign-outs of one that has. The body of a
	// longer one is read and thrown away: none needs more.
	unboundFrameMax = 16 << 10
	// metadataBodyMax is more than the fields of any request of the metadata group: the
	// permissions of a user, or the options of a topic.
	metadataBodyMax = codec.PermissionsMax + codec.OptionsBytesMax + 1<<10
	// slowestRate is the bytes per second that a peer must take or give while a
	// frame is under way; longer frames have that much longer than the timeout.
	slowestRate = 1 << 20
	// openSendsMax bounds the sends of a connection whose outcome a client was
	// told to be open, and which it may therefore send again.
	openSendsMax = 64
)

// Options bound the connections of clients. Everything has a default.
type Options struct {
	// FrameMax is the largest frame in bytes, both ways, header included. 0: 64 MiB.
	FrameMax uint32
	// InflightSends and InflightBytes bound the sends and offset writes of one
	// connection that wait for their answer. A single one may exceed
	// InflightBytes. 0: 256, 128 MiB.
	InflightSends int
	InflightBytes int64
	// ReplyQueueBytes of answers may wait for a slow reader before the edge stops
	// reading from its connection. 0: 1 MiB.
	ReplyQueueBytes int

	// FrameTimeout and WriteTimeout are how long a frame that has begun may take to
	// arrive, and answers to be taken, beyond what 1 MiB/s needs. 0: 30 s.
	FrameTimeout time.Duration
	WriteTimeout time.Duration
	// HandshakeTimeout is how long a peer may take for what its transport begins with,
	// as TLS or the upgrade to WebSocket. 0: 10 s.
	HandshakeTimeout time.Duration
}

func (o Options) withDefaults() Options {
	o.FrameMax = cmp.Or(o.FrameMax, wire.FrameSizeMax)
	o.InflightSends = cmp.Or(o.InflightSends, DefaultInflightSends)
	o.InflightBytes = cmp.Or(o.InflightBytes, DefaultInflightBytes)
	o.ReplyQueueBytes = cmp.Or(o.ReplyQueueBytes, DefaultReplyQueueBytes)
	o.FrameTimeout = cmp.Or(o.FrameTimeout, DefaultFrameTimeout)
	o.WriteTimeout = cmp.Or(o.WriteTimeout, DefaultWriteTimeout)
	o.HandshakeTimeout = cmp.Or(o.HandshakeTimeout, listener.DefaultHandshakeTimeout)
	return o
}

// Validate returns all that is wrong with the options, each with its field.
func (o Options) Validate() error {
	o = o.withDefaults()
	var errs []error
	check := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf("iggy: "+format, args...))
		}
	}
	check(o.FrameMax >= 1<<12, "FrameMax is %d, want at least 4096", o.FrameMax)
	check(o.InflightSends > 0, "InflightSends is %d, want above 0", o.InflightSends)
	check(o.InflightBytes > 0, "InflightBytes is %d, want above 0", o.InflightBytes)
	check(o.ReplyQueueBytes > 0, "ReplyQueueBytes is %d, want above 0", o.ReplyQueueBytes)
	check(o.FrameTimeout > 0, "FrameTimeout is %v, want above 0", o.FrameTimeout)
	check(o.WriteTimeout > 0, "WriteTimeout is %v, want above 0", o.WriteTimeout)
	check(o.HandshakeTimeout > 0, "HandshakeTimeout is %v, want above 0", o.HandshakeTimeout)
	return errors.Join(errs...)
}

// allowance is how long n bytes may take.
func allowance(timeout time.Duration, n int64) time.Duration {
	return timeout + time.Duration(n)*time.Second/slowestRate
}
