package client

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"strings"
	"time"

	"galgo"
	"galgo/internal/protocol/iggy/framed"
	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/protocol/transport"
)

// Limits and defaults of the options.
const (
	// InFlightMax bounds WithMaxInFlight.
	InFlightMax = 1024

	connectTimeoutDefault  = 10 * time.Second
	responseTimeoutDefault = 30 * time.Second
	retryBudgetDefault     = 30 * time.Second
	heartbeatDefault       = 5 * time.Second
	inFlightDefault        = 256
	closeTimeout           = 2 * time.Second
)

// Dialer opens a connection to an address. It may be called concurrently, and must return when ctx
// is done.
type Dialer func(ctx context.Context, addr string) (net.Conn, error)

// Transport is the network protocol of a client's connection.
type Transport uint8

// The transports.
const (
	TCP Transport = iota
	QUIC
	WebSocket
)

type options struct {
	addresses       []string
	username        string
	password        string
	token           string
	dial            Dialer // nil: use transport
	transport       Transport
	secure          *tls.Config // nil: no TLS, except for QUIC
	connectTimeout  time.Duration
	responseTimeout time.Duration
	retryBudget     time.Duration
	heartbeat       time.Duration
	inFlight        int
	frameMax        uint32
	name, version   string
	noRouting       bool
}

// Option configures a Client. If two options set the same thing, the last one wins.
type Option func(*options)

// WithPassword logs in with a user name (1..255 bytes) and a password (3..100 bytes). It replaces
// WithToken. Without WithPassword or WithToken the client does not log in, and servers accept only
// Ping.
func WithPassword(username, password string) Option {
	return func(o *options) { o.username, o.password, o.token = username, password, "" }
}

// WithToken logs in with a personal access token. It replaces WithPassword.
func WithToken(token string) Option {
	return func(o *options) { o.token, o.username, o.password = token, "", "" }
}

// WithAddresses adds servers of the same cluster. When the connection is lost, the
// client tries the addresses in turn. It also leaves a server that has stopped responding, after
// 2.5 s; see the package comment.
func WithAddresses(addrs ...string) Option {
	return func(o *options) { o.addresses = append(o.addresses, addrs...) }
}

// WithoutRouting keeps all calls on one connection. Otherwise, in a cluster whose nodes lack partitions, the client also
// connects to the addresses that the primaries advertise, with the same credentials; see the package comment.
func WithoutRouting() Option { return func(o *options) { o.noRouting = true } }

// WithDialer makes the client connect through dial. It replaces WithTransport and WithTLS, and implies WithoutRouting.
func WithDialer(dial Dialer) Option { return func(o *options) { o.dial = dial } }

// WithTransport sets the transport; the default is TCP. A server has a separate address for each
// transport. It replaces WithDialer.
func WithTransport(t Transport) Option {
	return func(o *options) { o.transport, o.dial = t, nil }
}

// WithTLS connects over TLS with this configuration; nil means the default configuration. QUIC uses
// TLS without this option, too. Without a ServerName the certificate is checked for the host of the
// address. It replaces WithDialer.
func WithTLS(config *tls.Config) Option {
	return func(o *options) {
		o.secure, o.dial = config.Clone(), nil
		if config == nil {
			o.secure = new(tls.Config)
		}
	}
}

// WithConnectTimeout sets the timeout of one attempt to connect and log in; the default is 10 s.
func WithConnectTimeout(d time.Duration) Option { return func(o *options) { o.connectTimeout = d } }

// WithAnswerTimeout sets the response timeout: when a request exceeds it, the client considers the
// connection dead and reconnects. The default is 30 s.
func WithAnswerTimeout(d time.Duration) Option { return func(o *options) { o.responseTimeout = d } }

// WithRetryBudget sets how long after its start a call may still be retried; the default is 30 s.
// The time in which large responses arrive does not count. The context of the call may end it sooner.
func WithRetryBudget(d time.Duration) Option { return func(o *options) { o.retryBudget = d } }

// WithHeartbeat sets the idle time after which the client sends a ping. The default is 5 s, and 0
// disables pings, including those that detect an unresponsive server.
func WithHeartbeat(d time.Duration) Option { return func(o *options) { o.heartbeat = d } }

// WithMaxInFlight sets the maximum number of calls in flight, 1..InFlightMax; the default is 256.
// Further calls block until one completes. At most SendsInFlightMax of the calls are produce
// requests.
func WithMaxInFlight(n int) Option { return func(o *options) { o.inFlight = n } }

// WithFrameMax sets the maximum size of a request or a response in bytes. The default is 64 MiB,
// which is also the most that servers accept.
func WithFrameMax(n uint32) Option { return func(o *options) { o.frameMax = n } }

// WithName sets the name and the version that the client reports at login, 1..255 bytes each. The
// default name is galgo-go.
func WithName(name, version string) Option {
	return func(o *options) { o.name, o.version = name, version }
}

func newOptions(addr string, opts []Option) (options, error) {
	o := options{
		addresses:       []string{addr},
		connectTimeout:  connectTimeoutDefault,
		responseTimeout: responseTimeoutDefault,
		retryBudget:     retryBudgetDefault,
		heartbeat:       heartbeatDefault,
		inFlight:        inFlightDefault,
		frameMax:        wire.FrameSizeMax,
		name:            "galgo-go",
		version:         "0.1.0",
	}
	for _, opt := range opts {
		opt(&o)
	}
	return o, o.validate()
}

func (o *options) validate() error {
	switch {
	case o.inFlight < 1 || o.inFlight > InFlightMax:
		return badOption("max in flight is %d, want 1..%d", o.inFlight, InFlightMax)
	case o.connectTimeout <= 0 || o.responseTimeout <= 0 || o.retryBudget <= 0:
		return badOption("timeouts and the retry budget must be above 0")
	case o.heartbeat < 0:
		return badOption("heartbeat is %v, want 0 (none) or more", o.heartbeat)
	case o.transport > WebSocket:
		return badOption("unknown transport %d", o.transport)
	case o.frameMax < wire.HeaderSize:
		return badOption("frame limit is %d bytes, want at least %d", o.frameMax, wire.HeaderSize)
	}
	return o.validateLogin()
}

func (o *options) validateLogin() error {
	for _, s := range []string{o.name, o.version} {
		if err := galgo.ValidateName(s); err != nil {
			return badOption("client name or version: %v", err)
		}
	}
	switch {
	case strings.HasPrefix(o.token, "eyJ") && strings.Count(o.token, ".") == 2:
		return badOption("the token is a JWT, which works only over HTTP and Kafka's OAUTHBEARER; use an access token (galgo token create), a password or a certificate")
	case o.token != "":
		if galgo.ValidateName(o.token) != nil {
			return badOption("token has %d bytes, want an access token of at most %d bytes of UTF-8", len(o.token), galgo.NameMax)
		}
	case o.username != "" || o.password != "":
		if n := len(o.username); n < 1 || n > galgo.NameMax {
			return badOption("user name has %d bytes, want 1..%d", n, galgo.NameMax)
		}
		if n := len(o.password); n < galgo.PasswordMin || n > galgo.PasswordMax {
			return badOption("password has %d bytes, want %d..%d", n, galgo.PasswordMin, galgo.PasswordMax)
		}
	}
	return nil
}

func (o *options) hasCredentials() bool { return o.username != "" || o.token != "" }

func badOption(format string, args ...any) error {
	return &galgo.Error{Code: galgo.CodeInvalidConfiguration, Detail: "client: " + fmt.Sprintf(format, args...)}
}

// connect opens a connection to an address.
func (o *options) connect(ctx context.Context, addr string) (transport.Conn, error) {
	switch {
	case o.dial != nil:
		conn, err := o.dial(ctx, addr)
		if err != nil {
			return nil, err
		}
		return transport.OverStream(conn), nil
	case o.transport == QUIC:
		return framed.DialQUIC(ctx, addr, o.secure)
	case o.transport == WebSocket:
		return framed.DialWebSocket(ctx, addr, o.secure, int64(o.frameMax))
	}
	return transport.DialTCP(ctx, addr, o.secure)
}
