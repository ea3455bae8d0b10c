package httpapi

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"math"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/cors"
	"golang.org/x/sync/semaphore"

	"galgo/internal/broker"
	"galgo/internal/config"
	"galgo/internal/protocol/issuer"
)

// Bounds of a connection.
const (
	requestHeaderTime = 10 * time.Second
	// keepAliveTime exceeds the 60 to 90 s after which common proxies and clients close an idle
	// connection. If the server closed first, it could race with a write request.
	keepAliveTime = 2 * time.Minute
	streamsMax    = 64 // concurrent requests per HTTP/2 connection
	stopGrace     = 2 * time.Second

	// StallTime is how long a client may take to send its body, and to read each piece of a
	// response.
	StallTime = 30 * time.Second
)

// Server serves the HTTP clients of a broker.
type Server struct {
	Broker *broker.Broker
	Config *config.Config // read-only
	Log    *slog.Logger

	dialect   Dialect
	mux       http.ServeMux
	tokens    *tokens
	issuers   *issuer.Set
	attempts  *attempts
	lastPolls sync.Map // time.Time by user id
	senders   senders
	guard     *OriginGuard
	loopback  bool // only this machine can connect
	open      atomic.Int64

	stopping context.Context
	stop     context.CancelFunc
	serving  *semaphore.Weighted // each request holds one, so that Serve can wait for all
}

// New returns a server without routes.
func New(b *broker.Broker, c *config.Config, issuers *issuer.Set, log *slog.Logger) *Server {
	s := &Server{Broker: b, Config: c, Log: log, tokens: newTokens(c), issuers: issuers, attempts: newAttempts(c, b.Limits())}
	return s.speak(Dialect{Address: c.HTTP.Address, RouteAdvice: "GET /v1/openapi.json lists routes"})
}

// speak sets up what belongs to one listener.
func (s *Server) speak(d Dialect) *Server {
	s.dialect, s.serving = d, semaphore.NewWeighted(math.MaxInt64)
	s.guard, s.loopback = NewOriginGuard(s.Config), config.IsLoopbackHost(hostName(d.Address))
	s.stopping, s.stop = context.WithCancel(context.Background())
	s.mux.HandleFunc(anyPath, s.noRoute)
	return s
}

// Stopping returns a context that ends when shutdown begins. Routes that wait or stream end their
// responses then.
func (s *Server) Stopping() context.Context { return s.stopping }

// Open returns the number of open connections.
func (s *Server) Open() int { return int(s.open.Load()) }

// ServesConsole reports whether the configuration enables the console.
func (s *Server) ServesConsole() bool {
	h := &s.Config.HTTP
	return h.Console == "on" || h.Console == "auto" && (s.loopback || h.WebUI)
}

// OfferHTTP2 prepares a configuration, which may be nil, for any number of servers. ServeTLS sets the protocols only in a
// copy, which GetConfigForClient does not see.
func OfferHTTP2(secure *tls.Config) {
	if secure != nil {
		secure.NextProtos = []string{"h2", "http/1.1"}
	}
}

// Serve serves requests until ctx ends or the listener fails, and returns when all routes have
// returned. It closes the listener. secure is nil for plain HTTP.
func (s *Server) Serve(ctx context.Context, l net.Listener, secure *tls.Config) error {
	defer s.Broker.Serve()()
	requests, abort := context.WithCancel(context.WithoutCancel(ctx))
	server := &http.Server{
		Handler: s.withCORS(), TLSConfig: secure.Clone(), MaxHeaderBytes: int(s.Config.HTTP.MaxHeaderSize), ReadHeaderTimeout: requestHeaderTime, IdleTimeout: keepAliveTime,
		HTTP2:       &http.HTTP2Config{MaxConcurrentStreams: streamsMax, WriteByteTimeout: StallTime},
		ErrorLog:    slog.NewLogLogger(s.Log.Handler(), slog.LevelDebug),
		BaseContext: func(net.Listener) context.Context { return requests },
		ConnContext: func(ctx context.Context, conn net.Conn) context.Context { return withSocket(withTokenCache(ctx), conn) },
	}
	defer context.AfterFunc(ctx, func() { l.Close() })()
	var err error
	if counted := (&limited{l, s.enter}); secure == nil {
		err = server.Serve(counted)
	} else {
		err = server.ServeTLS(counted, "", "")
	}
	s.stop()
	grace, cancel := context.WithTimeout(requests, stopGrace)
	defer cancel()
	_ = server.Shutdown(grace) // requests still running after the grace period are aborted
	server.Close()
	abort()
	_ = s.serving.Acquire(context.Background(), math.MaxInt64) // never released, so that no further route starts
	if ctx.Err() != nil && errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}

func (s *Server) withCORS() http.Handler {
	c := &s.Config.HTTP.CORS
	if !c.Enabled || len(c.Origins) == 0 { // the library treats an empty list as *
		return s
	}
	return cors.New(cors.Options{
		AllowedOrigins: allowedOrigins(s.Config), AllowedMethods: c.Methods, ExposedHeaders: c.Exposed,
		AllowedHeaders:   slices.Concat(c.Headers, []string{idempotencyHeader, "Last-Event-ID", "traceparent", "tracestate", "baggage"}),
		AllowCredentials: c.Credentials, AllowPrivateNetwork: c.PrivateNetwork,
	}).Handler(s)
}
