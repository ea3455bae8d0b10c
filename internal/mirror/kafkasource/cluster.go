// Package kafkasource reads the source of a mirror over Kafka's protocol: Kafka from 2.8 on, Redpanda with topic ids, or galgo.
//
// It uses kgo only for connections, logins and versions, and chooses the broker of each request itself. kgo's routing would
// cache metadata, and its FindCoordinator would make Kafka create __consumer_offsets (M9).
package kafkasource

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/mirror/source"
)

const (
	// hedgeDelay is the time after which a request that any broker can serve also goes to others.
	hedgeDelay = time.Second
	// avoidFor is how long a broker that has failed such a request is asked last.
	avoidFor = time.Minute
	// entriesMax bounds the partitions that a request names. galgo takes 65,536 entries, and each may have its own topic.
	entriesMax = 30_000
	// namesMax bounds the topics or groups of a request whose response is long for each.
	namesMax = 500
)

// broker is an address at which the source is asked.
type broker struct {
	address string
	id      int32  // seedID for an address of the settings
	cluster string // the id of the cluster that has advertised it
}

const seedID = -1

func (b broker) String() string {
	if b.id == seedID {
		return "the source at " + b.address
	}
	return fmt.Sprintf("the source's broker %d at %s", b.id, b.address)
}

type cluster struct {
	*pool
	seeds []broker

	mu       sync.Mutex
	brokers  map[int32]broker // of the last metadata; replaced, never changed
	failedAt map[broker]time.Time
	turn     int
	ends     map[source.Partition]epochEnd
}

// Open checks a configuration. It does no I/O.
func Open(cfg source.Config) (source.Cluster, error) {
	if len(cfg.Brokers) == 0 {
		return nil, errors.New("the source has no address: give at least one broker as host:port")
	}
	c := &cluster{failedAt: map[broker]time.Time{}, ends: map[source.Partition]epochEnd{}}
	for i, text := range cfg.Brokers {
		address, ok := parseAddress(text)
		if !ok { // It is not shown, because a URL may have a password.
			return nil, fmt.Errorf("address %d of the source is invalid: write it as host:port, such as kafka-1:9092", i+1)
		}
		c.seeds = append(c.seeds, broker{address: address, id: seedID})
	}
	s, err := newSecurity(cfg)
	if err != nil {
		return nil, err
	}
	c.pool = newPool(s)
	return c, nil
}

func parseAddress(text string) (string, bool) {
	text = strings.TrimSpace(text)
	if !strings.Contains(text, ":") || strings.HasSuffix(text, "]") {
		text += ":9092"
	}
	host, port, err := net.SplitHostPort(text)
	number, portErr := strconv.ParseUint(port, 10, 16)
	return text, err == nil && portErr == nil && number > 0 && host != "" && !strings.ContainsAny(host, "/@, ")
}

// candidates orders the brokers for a request that any can serve. With rotate they take turns, so that one with stale
// metadata is not believed for long. The seeds come after them, because they may include one that the cluster has fenced.
func (c *cluster) candidates(rotate bool) []broker {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := sortedBrokers(c.brokers)
	if rotate && len(all) > 0 {
		c.turn = (c.turn + 1) % len(all)
		all = slices.Concat(all[c.turn:], all[:c.turn])
	}
	all = append(all, c.seeds...)
	maps.DeleteFunc(c.failedAt, func(_ broker, at time.Time) bool { return time.Since(at) > avoidFor })
	slices.SortStableFunc(all, func(a, b broker) int { return c.failedAt[a].Compare(c.failedAt[b]) })
	return all
}

func sortedBrokers(byID map[int32]broker) []broker {
	return slices.SortedFunc(maps.Values(byID), func(a, b broker) int { return cmp.Compare(a.id, b.id) })
}

// firstOf returns the first success of a call. It tries the brokers in order, and does not wait long for a silent one.
func firstOf[R any](ctx context.Context, c *cluster, order []broker, call func(context.Context, broker) (R, error)) (R, error) {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results, errs, done := make([]R, len(order)), make([]error, len(order)), make(chan int, len(order))
	started := 0
	start := func(count int) {
		for end := min(started+count, len(order)); started < end; started++ {
			i := started
			running.Go(func() {
				results[i], errs[i] = call(ctx, order[i])
				done <- i
			})
		}
	}
	hedge := time.NewTicker(hedgeDelay)
	defer hedge.Stop()
	start(1)
	var none R
	for failed := 0; failed < len(order); {
		select {
		case <-hedge.C:
			start(2 * started)
		case i := <-done:
			if errs[i] == nil {
				c.avoid(order[:i])
				return results[i], nil
			}
			failed++
			start(1)
		}
	}
	// A broker that has answered knows more than one that is down.
	return none, errs[max(0, slices.IndexFunc(errs, func(err error) bool { return !errors.Is(err, errUnreachable) }))]
}

func (c *cluster) avoid(brokers []broker) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, b := range brokers {
		c.failedAt[b] = time.Now()
	}
}

// askAny prefers the same broker each time, because their static configs may differ. Each gets a request of its own, in
// which kgo sets the version.
func askAny[R kmsg.Response](ctx context.Context, c *cluster, request func() kmsg.Request) (R, error) {
	return firstOf(ctx, c, c.candidates(false), func(ctx context.Context, b broker) (R, error) { return ask[R](ctx, c, b, request()) })
}

func ask[R kmsg.Response](ctx context.Context, c *cluster, b broker, q kmsg.Request) (R, error) {
	response, err := c.request(ctx, b, q)
	r, _ := response.(R)
	return r, err
}

// onEach calls all brokers at once.
func onEach[R any](brokers []broker, call func(broker) (R, error)) ([]R, []error) {
	results, errs := make([]R, len(brokers)), make([]error, len(brokers))
	var running sync.WaitGroup
	for i, b := range brokers {
		running.Go(func() { results[i], errs[i] = call(b) })
	}
	running.Wait()
	return results, errs
}

func (c *cluster) brokerWithID(ctx context.Context, id int32) (broker, error) {
	c.mu.Lock()
	b, ok := c.brokers[id]
	c.mu.Unlock()
	if ok {
		return b, nil
	}
	m, err := c.metadata(ctx, []string{})
	if err != nil {
		return b, err
	}
	if b, ok = m.brokers[id]; !ok {
		return b, fmt.Errorf("the source does not list its broker %d: check that it runs", id)
	}
	return b, nil
}
