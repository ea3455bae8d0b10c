//go:build unix

package integration

import (
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/config"
	"galgo/internal/protocol/kafka/kafkatest"
	"galgo/internal/storage/layout"
)

// schemaNode is a node with a topic and a schema registry, which keeps its directory when it is started again.
type schemaNode struct {
	*kafkatest.Node
	t     testing.TB
	dir   string
	slots int
	http  http.Client
}

const schemaNodeClients = 32

func newSchemaNode(t testing.TB, slots int) *schemaNode {
	n := &schemaNode{t: t, dir: t.TempDir(), slots: slots, http: http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: schemaNodeClients}}}
	n.start()
	n.Topic("orders", 1)
	n.call("PUT", "/config", `{"compatibility":"NONE"}`)
	return n
}

func (n *schemaNode) start() {
	n.Node = kafkatest.Start(n.t, func(c *config.Config) {
		c.System.Path, c.Schemas.Address, c.Metadata.JournalSlots, c.WAL.FileSize = n.dir, "127.0.0.1:0", n.slots, 8<<20
	})
}

func (n *schemaNode) stop() {
	n.http.CloseIdleConnections()
	n.Stop()
}

func (n *schemaNode) call(method, path, body string) {
	req, _ := http.NewRequest(method, "http://"+n.Node.Node.Node.Bound().Schemas+path, strings.NewReader(body))
	req.Header = http.Header{"Authorization": {"Bearer " + n.Token}, "Content-Type": {"application/json"}}
	resp, err := n.http.Do(req)
	if err != nil {
		n.t.Error(err)
		return
	}
	defer resp.Body.Close()
	if text, _ := io.ReadAll(resp.Body); resp.StatusCode != http.StatusOK {
		n.t.Errorf("%s %s: %s", method, path, text)
	}
}

func (n *schemaNode) register(versions, perSubject, docSize int) {
	var clients sync.WaitGroup
	for client := range schemaNodeClients {
		clients.Go(func() {
			for i := client; i < versions && !n.t.Failed(); i += schemaNodeClients {
				text := fmt.Sprintf(`{"type":"record","name":"Order","doc":%q,"fields":[{"name":"f%06d","type":"long"}]}`, strings.Repeat("x", docSize), i)
				n.call("POST", fmt.Sprintf("/subjects/topic%06d-value/versions", i/perSubject), fmt.Sprintf(`{"schema":%q}`, text))
			}
		})
	}
	clients.Wait()
}

func (n *schemaNode) commit(c *kafkatest.Conn, group, offset int) {
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Version, req.Group = 5, fmt.Sprint("group", group)
	req.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: "orders", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: int64(offset)}}}}
	if code := c.Ask(req).(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode; code != 0 {
		n.t.Errorf("a commit fails with the code %d", code)
	}
}

func TestAFewCommitsDoNotRewriteALargeRegistry(t *testing.T) {
	t.Parallel()
	const slots = 256
	n := newSchemaNode(t, slots)
	n.register(2, 1, 500_000)
	n.stop()
	n.start()
	snapshots := func() []string {
		names, _ := filepath.Glob(filepath.Join(n.dir, layout.MetadataSnapshots, "*"))
		return names
	}
	before, c := snapshots(), n.Dial()
	for i := range 2 * slots {
		n.commit(c, 0, i)
	}
	if after := snapshots(); len(before) == 0 || !slices.Equal(before, after) {
		t.Errorf("the snapshots were %v, and are %v", before, after)
	}
}

func cpuUsed() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // It fails only for wrong arguments.
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

func heapInUse() float64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // The first one leaves the contents of pools.
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc)
}

// BenchmarkManySchemas measures the start of a node, its memory then, and commits of offsets.
// Give it -benchtime 500000x, so that it includes checkpoints. The CPU time includes the client's.
func BenchmarkManySchemas(b *testing.B) {
	for _, size := range []struct{ versions, perSubject int }{{0, 1}, {10_000, 10}, {100_000, 10}, {10_000, 10_000}, {100_000, 100_000}} {
		b.Run(fmt.Sprintf("versions=%d,subjects=%d", size.versions, size.versions/size.perSubject), func(b *testing.B) {
			n := newSchemaNode(b, config.Default().Metadata.JournalSlots)
			n.register(size.versions, size.perSubject, 100)
			n.stop()
			heap, cpu := heapInUse(), cpuUsed()
			n.start()
			start, held := cpuUsed()-cpu, heapInUse()-heap

			var clients sync.WaitGroup
			offsets := make(chan int)
			for group := range schemaNodeClients {
				c := n.Dial()
				clients.Go(func() {
					for offset := range offsets {
						n.commit(c, group, offset)
					}
				})
			}
			cpu = cpuUsed()
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				offsets <- i
			}
			close(offsets)
			clients.Wait()
			b.ReportMetric(float64((cpuUsed()-cpu).Microseconds())/float64(b.N), "cpu-µs/op")
			b.ReportMetric(start.Seconds()*1000, "start-cpu-ms")
			b.ReportMetric(held/1e6, "heap-MB")
		})
	}
}
