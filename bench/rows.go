package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

type protocol int

const (
	kafkaProtocol protocol = iota
	queueProtocol          // share groups, or the pull consumers of NATS
	iggyProtocol
	ownProtocol    // galgo's commands and /v1
	mirrorProtocol // galgo gets the records from a Kafka broker
)

// A row is one load that the contenders are compared under.
type row struct {
	name, what string
	protocol   protocol
	// open creates the topics and connects the clients.
	open func(context.Context, *cluster) (load, error)
	// atSource replaces open in the rows of mirrors. It creates the topics that all contenders copy.
	atSource func(context.Context, *cluster) (copyLoad, error)
	latency  bool          // the figure is a time and not a rate
	needsJar bool          // the client or the source is in Kafka's jars
	after    time.Duration // how long the cost is counted after the load; 0: until the servers are idle
	counted  int           // requests of each client for -count; 0: the row is not counted
}

// A load is the clients of a row, connected to one cluster. Only run is measured.
type load struct {
	prepare func(context.Context) error // optional
	run     func(context.Context, time.Duration) (outcome, error)
	verify  func(context.Context) error // optional; the harness itself checks the counts of all topics
	// fixed replaces run for -count. Each client sends so many requests, and units is the number of their batches or commits.
	fixed func(_ context.Context, requests int) (units int64, _ error)
}

// An outcome is what the clients have seen in a turn.
type outcome struct {
	count     int64 // of records or commits
	stored    int64 // bytes that were acknowledged, without their replicas
	took      time.Duration
	p50, p99  time.Duration
	clientCPU float64   // seconds, of a client in another process
	tenths    []float64 // the rates in the course of the turn; only of a sustained load
}

// plainProducer sends requests of about 1 MiB, which is the default limit of most clients.
var plainProducer = fleet{partitions: 16, batch: 180, spread: 16, inFlight: 5}

var largeFleet = fleet{producers: 100, partitions: 64, batch: 48, spread: 4, inFlight: 1}

// rows run in this order. Those that leave much state in a server are the last of their protocol.
var rows = []row{
	{name: "fleet-large", what: "100 producers, batches of 16 KiB", open: largeFleet.open, counted: 40},
	{name: "fleet-random", what: "100 producers, batches of 16 KiB of random bytes", open: largeFleet.of(randomBytes).open},
	{name: "fleet-lz4", what: "100 producers, who compress such events with LZ4", open: largeFleet.of(eventsInLZ4).open},
	{name: "fleet-small", what: "100 producers, 3 records a batch", open: fleet{producers: 100, partitions: 256, batch: 3, spread: 16, inFlight: 1}.open, counted: 40},
	{name: "fleet-single", what: "500 producers, single records", open: fleet{producers: 500, partitions: 64, batch: 1, spread: 1, inFlight: 1}.open, counted: 60},
	{name: "commits-100", what: "100 groups commit", open: commits{groups: 100, connections: 100}.open, counted: 200},
	{name: "produce", what: "one producer", open: plainProducer.open},
	{name: "produce-large", what: "one producer, records of 1 MB", open: fleet{partitions: 4, batch: 1, spread: 1, inFlight: 5, content: documents}.open},
	{name: "produce-lz4", what: "one producer, batches of 1 MB before LZ4", open: fleet{partitions: 4, batch: 2900, spread: 1, inFlight: 5, content: eventsInLZ4}.open},
	{name: "read-one", what: "one group reads a backlog", open: backlog{records: 1_000_000}.open},
	{name: "read-cold", what: "one group reads a backlog that is not in the page cache", open: backlog{records: 3_000_000, cold: true}.open},
	{name: "reread-single", what: "franz-go reads batches of one record", open: rereads{batch: 1}.open},
	{name: "reread-32k", what: "franz-go reads 32 kB of each partition at a time", open: rereads{batch: 48, fetched: 32 << 10}.open},
	{name: "compacted-plain", what: "franz-go reads a compacted topic", open: compacted{kgo.NoCompression()}.openReads},
	{name: "compacted-gzip", what: "the same with gzip", open: compacted{kgo.GzipCompression()}.openReads},
	{name: "compacted-zstd", what: "the same with zstd", open: compacted{kgo.ZstdCompression()}.openReads},
	{name: "compaction", what: "a pass of compaction; compare only the CPU time", open: compacted{kgo.NoCompression()}.openPasses},
	{name: "time-plain", what: "searches by time in 4 partitions", open: timeSearches{codec: kgo.NoCompression()}.open},
	{name: "time-zstd", what: "the same with zstd", open: timeSearches{codec: kgo.ZstdCompression()}.open},
	{name: "time-first", what: "the first search by time in a topic", open: timeSearches{codec: kgo.NoCompression(), first: true}.open},
	{name: "join", what: "200 members join a classic group", open: joins{members: 200}.open},
	{name: "read-ten", what: "ten groups read what one producer sends", open: followers{groups: 10}.open},
	{name: "sustained", what: "100 producers, batches of 16 KiB, under retention", open: sustained{largeFleet}.open},
	{name: "perf-test", what: "`kafka-producer-perf-test`, records of 1 KiB", open: perfTest{}.open, needsJar: true},
	{name: "perf-test-events", what: "`kafka-producer-perf-test`, events", open: perfTest{events: true}.open, needsJar: true},
	{name: "latency", what: "from send to read at 1,000 records a second", open: paced{perSecond: 1000}.open, latency: true},
	{name: "delete", what: "one request deletes 500 topics", open: deletions},
	{name: "many-ends", what: "the end offsets of 2,000 topics", open: overCatalog(listEnds)},
	{name: "many-metadata", what: "the metadata of 2,000 topics", open: overCatalog(readMetadata)},
	{name: "many-list", what: "the list of 2,000 groups", open: overCatalog(listGroups)},
	{name: "many-describe", what: "the descriptions of 2,000 groups", open: overCatalog(describeGroups)},
	{name: "many-lag", what: "franz-go finds the lag of 2,000 groups", open: overCatalog(findLags)},
	{name: "commits-10000", what: "10,000 groups commit", open: commits{groups: 10_000, connections: 1000}.open},
	{name: "quiet-1000", what: "one record to each of 1,000 quiet partitions", open: quiet{topics: 1, partitions: 1000}.open, after: 5 * time.Second},
	{name: "quiet", what: "one record to each of 10,000 quiet partitions", open: quiet{topics: 10, partitions: 1000}.open, after: 5 * time.Second},

	{name: "jobs-1", what: "1 worker takes up to 500 jobs at a time", protocol: queueProtocol, open: jobs{workers: 1, batch: 500}.open},
	{name: "jobs-32", what: "32 workers take up to 500 jobs at a time", protocol: queueProtocol, open: jobs{workers: 32, batch: 500}.open},
	{name: "jobs-1000", what: "1,000 workers take up to 500 jobs at a time", protocol: queueProtocol, open: jobs{workers: 1000, batch: 500}.open},
	{name: "jobs-single", what: "32 workers take single jobs", protocol: queueProtocol, open: jobs{workers: 32, batch: 1}.open},
	{name: "jobs-latency", what: "from send to one of 32 workers at 100 jobs a second", protocol: queueProtocol, open: jobs{workers: 32, batch: 1, perSecond: 100}.open, latency: true},

	{name: "iggy-one", what: "Iggy's protocol, not synced: 1 client sends batches", protocol: iggyProtocol, open: iggySends{clients: 1, batch: 1000, perSecond: 400_000}.open},
	{name: "iggy-eight", what: "Iggy's protocol, not synced: 8 clients send batches", protocol: iggyProtocol, open: iggySends{clients: 8, batch: 1000, perSecond: 600_000}.open, counted: 50},
	{name: "iggy-single", what: "Iggy's protocol, not synced: 8 clients send single messages", protocol: iggyProtocol, open: iggySends{clients: 8, batch: 1, perSecond: 20_000}.open, counted: 2000},
	{name: "iggy-read-one", what: "Iggy's protocol: 1 client reads a backlog", protocol: iggyProtocol, open: iggyBacklog{clients: 1, batch: 1000, messages: 1_000_000}.open},
	{name: "iggy-read-eight", what: "Iggy's protocol: 8 clients read a backlog", protocol: iggyProtocol, open: iggyBacklog{clients: 8, batch: 1000, messages: 1_000_000}.open},

	{name: "reread-records", what: "franz-go reads what a Kafka client has sent", protocol: ownProtocol, open: rereads{batch: 180}.open},
	{name: "reread-frames", what: "franz-go reads what `produce` has sent", protocol: ownProtocol, open: rereadsOfFrames},
	{name: "v1-pages", what: "pages of 100 from 4 partitions", protocol: ownProtocol, open: browsing{partitions: 4, query: "limit=100"}.open},
	{name: "v1-pages-wide", what: "pages of 100 from 64 partitions", protocol: ownProtocol, open: browsing{partitions: 64, query: "limit=100"}.open},
	{name: "v1-search", what: "a search for a text, from the newest of 64 partitions", protocol: ownProtocol, open: browsing{partitions: 64, query: "order=newest&contains=nowhere"}.open},
	{name: "command-grep", what: "`consume --grep` of the same", protocol: ownProtocol, open: browsing{partitions: 64, consume: []string{"--grep", "nowhere"}}.open},
	{name: "command-topics", what: "`topic list` of 2,000 topics", protocol: ownProtocol, open: overCatalog(printing(1, 1, "topic", "list", "many"))},
	{name: "command-lag", what: "`group lag` of 2,000 groups", protocol: ownProtocol, open: overCatalog(printing(1, 1, "group", "lag"))},
	{name: "command-consume", what: "`consume` of 2,000 topics", protocol: ownProtocol, open: overCatalog(printing(0, 2, "consume", "many.*", "--to", "end"))},

	{name: "mirror-backlog", what: "a mirror catches up on 16 partitions", protocol: mirrorProtocol, atSource: narrowBacklog, needsJar: true},
	{name: "mirror-lag", what: "from send at the source to read of the copy at 5,000 records a second", protocol: mirrorProtocol, atSource: paced{perSecond: 5000}.atSource, latency: true, needsJar: true},
	{name: "mirror-wide", what: "a mirror catches up on many partitions", protocol: mirrorProtocol, atSource: wideBacklog, needsJar: true},
}

// choose returns the rows that the value of -rows names.
func choose(names string) (chosen []row, _ error) {
	if names == "" {
		return rows, nil
	}
	wanted := strings.Split(names, ",")
	for _, name := range wanted {
		if !slices.ContainsFunc(rows, func(r row) bool { return r.matches(name) }) {
			return nil, fmt.Errorf("-rows: there is no row %q; -list shows all rows", name)
		}
	}
	for _, r := range rows {
		if slices.ContainsFunc(wanted, r.matches) {
			chosen = append(chosen, r)
		}
	}
	return chosen, nil
}

func (r row) matches(name string) bool { return strings.HasPrefix(r.name+"-", name+"-") }

// runnable returns the rows of a protocol, and says which of them it leaves out.
func (b *bench) runnable(chosen []row, p protocol, nodes int) (kept []row) {
	for _, r := range chosen {
		switch {
		case r.protocol != p:
		case (p == iggyProtocol || p == ownProtocol || p == mirrorProtocol) && nodes > 1:
			fmt.Fprintf(b.talk, "skipping %s on %d nodes: it is a row of one node\n", r.name, nodes)
		case r.needsJar && b.kafka == "":
			fmt.Fprintf(b.talk, "skipping %s: it needs -kafka\n", r.name)
		default:
			kept = append(kept, r)
		}
	}
	return kept
}
