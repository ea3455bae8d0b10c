package kafkasource

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"galgo/internal/protocol/kafka/gaps"
	"galgo/internal/sys/buffer"
)

const (
	// silenceMax ends a request for which no byte arrives. A large response on a slow network has requestTimeout.
	silenceMax     = 10 * time.Second
	requestTimeout = 5 * time.Minute
	// linksMax bounds the idle links to a broker, and the requests that one call sends to it at a time.
	linksMax = 8
	// responseMax is below the size that the start of a TLS alert would mean.
	responseMax = 256 << 20
)

// pool gives each request a link of its own, so that none waits behind another.
type pool struct {
	security *security
	versions *kversion.Versions
	silence  time.Duration
	accepted atomic.Pointer[string] // the mechanism that has worked

	mu   sync.Mutex
	idle map[broker][]*link
	open map[*link]bool // nil once closed
}

// link is a client that knows one address.
type link struct {
	client    *kgo.Client
	throttled time.Time // until when kgo holds back the next request
	onRead    atomic.Pointer[func()]
	turn      responseTurn
}

func newPool(s *security) *pool {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.OffsetFetch.Int16(), 9) // Later versions have no names of topics.
	versions.SetMaxKeyVersion(kmsg.ListOffsets.Int16(), 7)
	versions.SetMaxKeyVersion(kmsg.OffsetForLeaderEpoch.Int16(), 4)
	versions.SetMaxKeyVersion(kmsg.StreamsGroupDescribe.Int16(), 0)
	return &pool{security: s, versions: versions, silence: silenceMax, idle: map[broker][]*link{}, open: map[*link]bool{}}
}

// Close also ends the requests in flight.
func (p *pool) Close() {
	p.mu.Lock()
	open := p.open
	p.open, p.idle = nil, nil
	p.mu.Unlock()
	for l := range open {
		l.client.Close()
	}
}

func (p *pool) request(ctx context.Context, b broker, q kmsg.Request) (response kmsg.Response, err error) {
	for isNew := false; !isNew && ctx.Err() == nil && !errors.Is(err, errSilent); { // An idle link may be from before a restart.
		l := p.take(b)
		if isNew = l == nil; isNew {
			if l, err = p.connect(ctx, b); err != nil {
				break
			}
		}
		if response, err = l.request(ctx, q, p.silence); err == nil {
			p.put(b, l)
			return response, nil
		}
		p.discard(l)
		if ctx.Err() == nil {
			p.dropIdle(func(other broker) bool { return other == b })
		}
	}
	return nil, p.explain(ctx, b, err)
}

// connect logs in, and makes sure that an advertised address leads to the source: localhost:9092 may well be this node.
func (p *pool) connect(ctx context.Context, b broker) (_ *link, refusal error) {
	for _, mechanism := range p.mechanisms() {
		l, err := p.newLink(b, mechanism)
		if err != nil {
			return nil, err
		}
		response, err := l.request(ctx, metadataRequest([]string{}), p.silence)
		if err == nil {
			err = checkIdentity(b, response.(*kmsg.MetadataResponse))
		}
		if err == nil {
			p.accepted.Store(&mechanism)
			return l, nil
		}
		p.discard(l)
		switch {
		case errors.Is(err, kerr.SaslAuthenticationFailed): // The user may have a password only for the next one.
			refusal = err
		case !errors.Is(err, kerr.UnsupportedSaslMechanism):
			return nil, err
		case refusal == nil:
			refusal = err
		}
	}
	return nil, refusal
}

// mechanisms never falls back to a weaker one than has worked.
func (p *pool) mechanisms() []string {
	all := p.security.mechanisms
	if accepted := p.accepted.Load(); accepted != nil {
		return slices.Concat([]string{*accepted}, all[:slices.Index(all, *accepted)])
	}
	return all
}

// offered returns the mechanisms of a broker, if it tells them.
func (p *pool) offered(ctx context.Context, b broker) []string {
	l, err := p.newLink(b, noLogin)
	if err != nil {
		return nil
	}
	defer p.discard(l)
	response, err := l.request(ctx, &kmsg.SASLHandshakeRequest{Mechanism: plainLogin}, p.silence/4)
	if err != nil {
		return nil
	}
	return response.(*kmsg.SASLHandshakeResponse).SupportedMechanisms
}

func (p *pool) newLink(b broker, mechanism string) (_ *link, err error) {
	l := new(link)
	dial := func(ctx context.Context, _, address string) (net.Conn, error) {
		conn, err := p.security.dial(ctx, address)
		if err != nil {
			return nil, err
		}
		return &watchedConn{Conn: conn, link: l}, nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.open == nil {
		return nil, kgo.ErrClientClosed
	}
	l.client, err = kgo.NewClient(kgo.SeedBrokers(b.address), kgo.Dialer(dial), kgo.SASL(p.security.login(mechanism)...),
		kgo.ClientID(gaps.ClientID), kgo.DisableClientMetrics(), kgo.MaxVersions(p.versions),
		kgo.BrokerMaxReadBytes(responseMax), kgo.RequestTimeoutOverhead(requestTimeout))
	if err != nil {
		return nil, err
	}
	p.open[l] = true
	return l, nil
}

func (p *pool) take(b broker) (l *link) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := len(p.idle[b]); n > 0 {
		l, p.idle[b] = p.idle[b][n-1], p.idle[b][:n-1]
	}
	return l
}

func (p *pool) put(b broker, l *link) {
	p.mu.Lock()
	keep := p.open != nil && len(p.idle[b]) < linksMax
	if keep {
		p.idle[b] = append(p.idle[b], l)
	}
	p.mu.Unlock()
	if !keep {
		p.discard(l)
	}
}

func (p *pool) discard(l *link) {
	p.mu.Lock()
	isOpen := p.open[l]
	delete(p.open, l)
	p.mu.Unlock()
	if isOpen {
		l.client.Close()
	}
}

func (p *pool) dropIdle(of func(broker) bool) {
	var dropped []*link
	p.mu.Lock()
	for b, links := range p.idle {
		if of(b) {
			dropped = append(dropped, links...)
			delete(p.idle, b)
		}
	}
	p.mu.Unlock()
	for _, l := range dropped {
		p.discard(l)
	}
}

func (l *link) request(ctx context.Context, q kmsg.Request, silence time.Duration) (kmsg.Response, error) {
	silence += max(0, time.Until(l.throttled))
	if fetch, ok := q.(*kmsg.FetchRequest); ok {
		silence += time.Duration(fetch.MaxWaitMillis) * time.Millisecond
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watchdog := time.AfterFunc(silence, func() { cancel(errSilent) })
	defer watchdog.Stop()
	l.onRead.Store(new(func() { watchdog.Reset(silence) }))
	l.turn.expect()
	response, err := l.client.SeedBrokers()[0].Request(ctx, q)
	err = cmp.Or(l.turn.end(response), err)
	if err != nil && ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if t, ok := response.(kmsg.ThrottleResponse); ok && err == nil {
		millis, _ := t.Throttle()
		l.throttled = time.Now().Add(min(time.Duration(millis)*time.Millisecond, requestTimeout))
	}
	return response, err
}

type watchedConn struct {
	net.Conn
	link *link
	left uint32 // bytes of the current response
}

// Read delays the size of a response until that has memory, because kgo allocates it next.
func (c *watchedConn) Read(b []byte) (n int, err error) {
	const sizeBytes = 4
	begins := c.left == 0
	if begins {
		n, err = io.ReadAtLeast(c.Conn, b[:min(len(b), sizeBytes)], sizeBytes)
	} else {
		n, err = c.Conn.Read(b[:min(len(b), int(min(c.left, responseMax)))])
		c.left -= uint32(n)
	}
	if onRead := c.link.onRead.Load(); n > 0 && onRead != nil {
		(*onRead)()
	}
	if !begins || err != nil {
		return n, err
	}
	c.left = binary.BigEndian.Uint32(b)
	if c.left >= buffer.LargeSize && c.left <= responseMax && !c.link.turn.take(int(c.left)) { // kgo explains a larger size.
		return 0, buffer.ErrNoMemory
	}
	return n, nil
}
