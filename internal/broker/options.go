package broker

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"time"

	"galgo/internal/broker/authn"
	"galgo/internal/clock"
	"galgo/internal/metadata"
)

// Defaults of Options.
const (
	DefaultConnections  = 4096
	DefaultByteBudget   = 512 << 20
	DefaultResponseMax  = 64 << 20
	DefaultReplyTimeout = 25 * time.Second
	DefaultStopGrace    = 2 * time.Second
)

// Options bound and describe a broker. Hasher is required, all else has a default.
type Options struct {
	// Hasher hashes and checks passwords.
	Hasher authn.Passwords
	// Logger gets the events of clients; nil: slog.Default.
	Logger *slog.Logger
	// Diagnostics answers requests for a snapshot; nil: they are refused.
	Diagnostics Diagnostics
	// Tracer is told of requests; nil: nobody is.
	Tracer Tracer
	// Clock is the only source of time, waiting and concurrency; nil: clock.System.
	Clock clock.Clock
	// Random is the source of the client ids that the broker generates; nil: crypto/rand.
	Random io.Reader
	// Version is what clients are told of the server, 1..255 bytes; empty: "galgo".
	Version string

	// Connections that may be open at a time, over all protocols. 0: 4096.
	Connections int
	// PartitionsMax is the limit on all partitions together, which the node enforces. 0: none.
	PartitionsMax int
	// ByteBudget bounds the bytes of requests, polled messages and long answers that are held over all
	// connections. At least ResponseMax. 0: 512 MiB.
	ByteBudget int64
	// ResponseMax is about how long an answer can be in bytes: no more is taken of the budget for one. 0: 64 MiB.
	ResponseMax int64

	// ReadAheadMax is how many connections may read ahead at a time. 0: half of the CPUs.
	ReadAheadMax int

	// LoginsUnthrottled lets sources whose passwords keep being refused go on at full speed.
	LoginsUnthrottled bool

	// ReplyTimeout is how long a request may wait for the node before the client is told that its outcome is
	// open. Below the 30 s that clients wait. 0: 25 s.
	ReplyTimeout time.Duration
	// Home is what the log knows of where sessions are whose connections are here.
	Home metadata.Home
	// HeartbeatInterval is how often it is looked whether members of consumer groups have fallen silent, which
	// is for 1.2 times as long. 0: never.
	HeartbeatInterval time.Duration
	// StopGrace is how long a stopping broker waits until the node knows of the sessions whose connections
	// were closed. 0: 2 s.
	StopGrace time.Duration
}

func (o Options) withDefaults() Options {
	if o.Logger == nil {
		o.Logger = slog.Default()
	}
	if o.Clock == nil {
		o.Clock = clock.System{}
	}
	if o.Random == nil {
		o.Random = rand.Reader
	}
	o.Version = cmp.Or(o.Version, "galgo")
	o.Connections = cmp.Or(o.Connections, DefaultConnections)
	o.ByteBudget = cmp.Or(o.ByteBudget, DefaultByteBudget)
	o.ResponseMax = cmp.Or(o.ResponseMax, DefaultResponseMax)
	o.ReplyTimeout = cmp.Or(o.ReplyTimeout, DefaultReplyTimeout)
	o.StopGrace = cmp.Or(o.StopGrace, DefaultStopGrace)
	return o
}

// Validate returns all that is wrong with the options, each with its field.
func (o Options) Validate() error {
	o = o.withDefaults()
	var errs []error
	check := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf("broker: "+format, args...))
		}
	}
	check(o.Hasher != nil, "Hasher is missing")
	check(len(o.Version) <= 255, "Version has %d bytes, want at most 255", len(o.Version))
	check(o.Connections > 0, "Connections is %d, want above 0", o.Connections)
	check(o.ResponseMax > 0, "AnswerMax is %d, want above 0", o.ResponseMax)
	check(o.ByteBudget >= o.ResponseMax, "ByteBudget is %d, want at least AnswerMax %d", o.ByteBudget, o.ResponseMax)
	check(o.ReplyTimeout > 0, "ReplyTimeout is %v, want above 0", o.ReplyTimeout)
	check(o.HeartbeatInterval >= 0, "HeartbeatInterval is %v, want 0 or above", o.HeartbeatInterval)
	check(o.StopGrace > 0, "StopGrace is %v, want above 0", o.StopGrace)
	return errors.Join(errs...)
}
