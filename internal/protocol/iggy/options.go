package iggy

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"galgo/internal/message/codec"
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

// Limits that cannot be configured.
const (
	// readBufferSize holds a header and the body of most requests, so that they
	// take one read. Larger bodies are read straight into their own buffer.
	readBufferSize = 4 << 10
	// localBodyMax exceeds the fields of any non-replicated command.
	localBodyMax = 2 << 10
	// fetchBodyMax replaces it in protocol 0.12.
	fetchBodyMax = max(localBodyMax+wire.FetchTargetsMax*wire.FetchTargetSize, wire.FetchTopicsMax)
	// unboundFrameMax limits the body of any request before login, and of logins and logouts after
	// it. No valid request needs more, so a longer body is discarded.
	unboundFrameMax = 16 << 10
	// metadataBodyMax exceeds the fields of any metadata request. The largest are a user's
	// permissions and a topic's options.
	metadataBodyMax = codec.PermissionsMax + codec.OptionsBytesMax + 1<<10
	// slowestRate is the minimum rate, in bytes per second, at which a peer must send or receive a
	// frame. The time that a frame takes at this rate is added to its timeout.
	slowestRate = 1 << 20
	// unresolvedSendsMax limits how many produce requests with an unknown outcome a connection remembers in order to
	// recognise their retries.
	unresolvedSendsMax = 64
)

// Options sets the limits of client connections. Every field has a default.
type Options struct {
	// FrameMax is the largest frame in bytes, both ways, header included. 0: 64 MiB.
	FrameMax uint32
	// InflightSends and InflightBytes limit the pending produce requests and offset writes of one connection. A single
	// request may exceed InflightBytes. In protocol 0.12, InflightSends also limits its other requests. 0: 256 requests and 128 MiB.
	InflightSends int
	InflightBytes int64
	// ReplyQueueBytes is how many bytes of responses may queue up for a slow client before the
	// server stops reading from its connection. 0: 1 MiB.
	ReplyQueueBytes int

	// FrameTimeout limits the time to receive a frame after its first byte, and WriteTimeout the
	// time to write responses. Both are extended by one second per MiB. 0: 30 s.
	FrameTimeout time.Duration
	WriteTimeout time.Duration
	// HandshakeTimeout limits the TLS handshake or the upgrade to WebSocket. 0: 10 s.
	HandshakeTimeout time.Duration

	// ClientUsername is the setting client_username of each listener. Missing: the common name.
	ClientUsername map[wire.Transport]string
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

// Validate returns an error for every invalid field.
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

// allowance returns the time limit for transferring n bytes.
func allowance(timeout time.Duration, n int64) time.Duration {
	return timeout + time.Duration(n)*time.Second/slowestRate
}
