package peer

import (
	"context"
	"net"
	"sync"
	"time"
)

const (
	lookupTimeout = 15 * time.Second       // a resolver waits 5 s for each of up to three name servers
	dialTimeout   = 3 * time.Second        // For each address.
	fallbackDelay = 300 * time.Millisecond // Until the next address is tried, as in net.Dialer.
)

// dial connects to a host. It resolves the name each time, because a node may restart at another
// address. It avoids net.Dialer's resolution, which has one timeout for the lookup and all
// addresses together.
func (l *Links) dial(ctx context.Context, address string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(address)
	hosts := []string{host}
	if err == nil && l.o.lookup != nil {
		waiting, cancel := context.WithTimeout(ctx, lookupTimeout)
		hosts, err = l.o.lookup(waiting, host)
		cancel()
	}
	switch {
	case err != nil:
		return nil, err
	case len(hosts) == 0:
		return nil, &net.DNSError{Err: "no address", Name: host, IsNotFound: true}
	}
	return l.dialAny(ctx, hosts, port)
}

// dialAny dials the addresses in order until one connects. It starts the next attempt when the
// previous one has failed or has run for fallbackDelay. If all fail, it returns the error of the
// first.
func (l *Links) dialAny(ctx context.Context, hosts []string, port string) (net.Conn, error) {
	ctx, connected := context.WithCancel(ctx)
	defer connected()
	winner, errs := make(chan net.Conn, 1), make([]error, len(hosts))
	var attempts sync.WaitGroup
	for i, host := range hosts {
		attempt, end := context.WithTimeout(ctx, dialTimeout)
		attempts.Go(func() {
			defer end()
			conn, err := l.o.Dial(attempt, net.JoinHostPort(host, port))
			errs[i] = err
			if err != nil {
				return
			}
			select {
			case winner <- conn:
				connected()
			default:
				conn.Close()
			}
		})
		select {
		case <-attempt.Done():
		case <-time.After(fallbackDelay):
		}
		if ctx.Err() != nil {
			break
		}
	}
	attempts.Wait()
	if len(winner) == 0 {
		return nil, errs[0]
	}
	return <-winner, nil
}
