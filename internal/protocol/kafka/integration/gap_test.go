package integration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/client"
	"galgo/internal/config"
	"galgo/internal/protocol/kafka/gaps"
	"galgo/internal/protocol/kafka/kafkatest"
	"galgo/internal/testutil/testenv"
)

func withStore(url string) func(*config.Config) {
	return func(c *config.Config) { c.Store.URL, c.Backup.Interval = url, 0 }
}

func TestFetchWaitsForADueGap(t *testing.T) {
	t.Parallel()
	fetchAcrossARestore(t, withTopic(kafkatest.Start(t, withStore(t.TempDir())), 1))
}

// Two of the nodes must learn of the gap from the primary.
func TestFetchWaitsForADueGapInACluster(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	nodes := kafkatest.StartCluster(t, withStore(t.TempDir()), func(c *config.Config) {
		c.Cluster.Auth = config.ClusterAuth{Enabled: true, SharedSecret: strings.Repeat("s", 32)}
	})
	withTopic(nodes[0], 1)
	fetchAcrossARestore(t, nodes...)
}

func fetchAcrossARestore(t *testing.T, nodes ...*kafkatest.Node) {
	own, writer, stream, topic := nodes[0].Client(), nodes[0].Dial(), galgo.NamedID("kafka"), galgo.NamedID("t")
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	until := func(what string, is func() bool) {
		t.Helper()
		for deadline := time.Now().Add(time.Minute); !is(); time.Sleep(10 * time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatalf("timeout before %s", what)
			}
		}
	}
	var readers []*kafkatest.Conn
	for _, n := range nodes {
		readers = append(readers, n.Dial())
	}
	want := func(offset int64, want string) {
		t.Helper()
		for i, c := range readers {
			var got string
			until("a node serves the partition", func() bool {
				got = fetchedText(c.Ask(fetchOf(offset)))
				return got != "p0 error 3" && got != "p0 error 6"
			})
			if got != want {
				t.Fatalf("node %d returns %q from offset %d, want %q", i, got, offset, want)
			}
		}
	}
	mustProduce(t, writer, 0, plainBatch(1, 2))
	want(5, "p0 error 1")
	must(own.Admin().RequestBackup(t.Context()))
	until("the backup is made", func() bool { s, _ := own.Admin().Backups(t.Context()); return len(s.Backups) > 0 })
	must(nil, own.DeleteTopic(t.Context(), stream, topic))
	must(own.Admin().StartRestore(t.Context(), client.RestoreRequest{Stream: "kafka", Topic: "t"}))
	want(5, "p0 0 of 0..2")
	wantGaps(t, readers, 2, gaps.Field{})
	wantGaps(t, readers, 5, gaps.Field{Due: true})
	want(epochOffset+5, "p0 error 1")

	q := fetchOf(5)
	q.MinBytes, q.MaxWaitMillis = 1, 600_000
	var waiting []func() kmsg.Response
	for _, c := range readers {
		waiting = append(waiting, c.Send(q))
	}
	end := mustProduce(t, writer, 0, plainBatch(3)) + 1
	for _, response := range waiting {
		wantFetched(t, response(), fmt.Sprint("p0 1 of 0..", end))
	}
	wantGaps(t, readers, 5, gaps.Field{From: 2, To: uint64(end - 1)})
	want(end+1, "p0 error 1")

	const base int64 = 17 * epochOffset
	must(nil, own.PurgeTopic(t.Context(), stream, topic))
	mustProduce(t, writer, 0, plainBatch(4))
	readers = readers[:1] // The others may not know of the purge yet.
	b := uint64(base)
	wantGaps(t, readers, base, gaps.Field{Base: b, Previous: b, From: b, To: b, Thinned: b})
	want(end-1, "p0 error 1")
	want(end, fmt.Sprintf("p0 1 of %d..%d", base, base+1))
	want(epochOffset+5, fmt.Sprintf("p0 1 of %d..%d", base, base+1))
}

func wantGaps(t *testing.T, readers []*kafkatest.Conn, offset int64, want gaps.Field) {
	t.Helper()
	q := fetchOf(offset)
	q.UnknownTags.Set(gaps.Tag, nil)
	for i, c := range readers {
		var field []byte
		c.Ask(q).(*kmsg.FetchResponse).Topics[0].Partitions[0].UnknownTags.Each(func(_ uint32, b []byte) { field = b })
		if got, err := gaps.Decode(field); err != nil || got != want {
			t.Errorf("node %d tells a mirror at offset %d of %+v, %v; want %+v", i, offset, got, err, want)
		}
	}
}
