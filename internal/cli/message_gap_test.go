package cli

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"galgo/client"
	"galgo/internal/cluster/recovery"
	"galgo/internal/config"
	"galgo/internal/observe/problem"
	"galgo/internal/protocol/httpapi/apitest"
)

// gapRig is a node with the restored topic shop.orders. Its two messages are so old that the next send leaves a gap of many blocks.
type gapRig struct {
	*backupRig
	node *apitest.Node
}

const gapTopic = "/v1/streams/shop/topics/orders"

func newGapRig(t *testing.T) gapRig {
	r := newBackupRig(t)
	r.write(1, "")
	store, _ := filepath.Abs("store")
	n := apitest.Start(t, func(c *config.Config) { c.Store.URL, c.Backup.Interval = store, 0 })
	r.environ = []string{"GALGO_HOME=" + t.TempDir(), "GALGO_ADDRESS=" + n.Node.Bound().TCP, "GALGO_USERNAME=iggy", "GALGO_PASSWORD=iggy"}
	r.all("restore --topic shop.orders --backup 0000000000000001-2")
	return gapRig{r, n}
}

// backUp returns a function that takes the topic back to its present state.
func (r gapRig) backUp() (restore func()) {
	id := r.expect("backup create", ExitOK).stdout
	return func() {
		r.all("topic delete shop.orders", "restore --topic shop.orders --backup "+strings.TrimSpace(id))
	}
}

// resumes checks what Kafka's protocol and /v1 return from a position, and returns the next one.
func (r gapRig) resumes(position int64, want string) (next int64) {
	r.Helper()
	c, err := kgo.NewClient(kgo.SeedBrokers(r.node.Node.Bound().Kafka), kgo.SASL(plain.Auth{User: "iggy", Pass: "iggy"}.AsMechanism()),
		kgo.ConsumeResetOffset(kgo.NoResetOffset()), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"shop.orders": {0: kgo.NewOffset().At(position)}}))
	r.must(err)
	defer c.Close()
	ctx, cancel := context.WithTimeout(r.Context(), time.Minute)
	defer cancel()
	var fetched, read string
	for len(fetched) < len(want) {
		fetches := c.PollFetches(ctx)
		r.must(fetches.Err())
		fetches.EachRecord(func(m *kgo.Record) { fetched, next = fetched+string(m.Value), m.Offset+1 })
	}
	var page struct{ Messages []struct{ Text string } }
	r.node.Do(fmt.Sprint("GET ", gapTopic, "/messages?partition=0&offset=", position), "").Want(200, `"gaps":[]`, fmt.Sprint(`"offset":`, next-1)).Into(&page)
	for _, m := range page.Messages {
		read += m.Text
	}
	if fetched != want || read != want {
		r.Fatalf("from offset %d, Kafka's protocol returns %q and /v1 %q, want %q", position, fetched, read, want)
	}
	return next
}

func TestClientsCrossGaps(t *testing.T) {
	r := newGapRig(t)
	r.all("produce shop.orders a")
	restore := r.backUp()
	r.all("produce shop.orders b c")
	position := r.resumes(200, "abc")
	if position < 1<<33 {
		t.Fatalf("the partition ends at %d, want a gap of several blocks", position)
	}
	restore()
	r.all("produce shop.orders d e f")
	r.resumes(position, "def")
	r.resumes(1, "an orderadef")

	r.node.Do("POST "+gapTopic+"/groups", `{"name":"g"}`).Want(201)
	r.node.Do("GET "+gapTopic+"/groups/g", "").Want(200, `"lag":6,`)
	r.node.Do("GET "+gapTopic+"/messages?limit=1", "").Want(200, `"remaining":5}`)
	r.node.Do("GET "+gapTopic+"/messages?order=newest", "").Want(200, `"scanned":6,"remaining":0}`)
	r.expect("group lag shop orders g -o json", ExitOK, `"lag":6,`)
	r.expect("group seek shop orders g --to end --dry-run", ExitOK, " 6 are passed over")
	r.expect("message poll shop orders 0 --last -m 5", ExitOK, "an order")
	if got := r.expect("consume shop.orders --from -5 --to -4", ExitOK).stdout; got != "an order\n" {
		t.Errorf("the fifth message before the end is %q", got)
	}

	c, err := client.Dial(t.Context(), r.node.Node.Bound().TCP, client.WithPassword("iggy", "iggy"))
	r.must(err)
	defer c.Close()
	reader, err := client.NewReader(c, client.ReaderConfig{Topics: []string{"shop.orders"}})
	r.must(err)
	defer reader.Close(t.Context())
	for at, want := range map[client.Position]uint64{client.Last(6): 6, client.AtOffset(uint64(position)): 3} {
		r.must(reader.Seek(t.Context(), at))
		if lags, err := reader.Lag(t.Context()); err != nil || lags[0].Lag != want {
			t.Errorf("at %v the reader has %+v, %v; want a lag of %d", at, lags, err, want)
		}
	}

	r.all("topic delete shop.orders")
	r.expect("restore --topic shop.orders", ExitOK, "an earlier restore may have", "purged after the backup")
}

func TestARecoveryWarnsIfConsumersMaySkip(t *testing.T) {
	forced := []recovery.Group{{Action: recovery.Forced}}
	for want, r := range map[string]recovery.Report{
		"Correct the clocks": {Partitions: forced, ClockBehind: true},
		"had gaps":           {Partitions: []recovery.Group{{Action: recovery.Emptied}}},
	} {
		if got := skipWarnings(&r); len(got) != 1 || !strings.Contains(got[0], want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestTheWayThroughARecoveryIsNamed(t *testing.T) {
	r := newBackupRig(t)
	r.expect("cluster recover --help", ExitOK, "--host string")
	r.expect("cluster recover --lost n1", ExitError, "its --host")
	for text, want := range map[string]string{
		loginStalledHint(make([]nodeStatus, 3)): "galgo cluster recover",
		problem.NoQuorum.Next:                   "galgo cluster recover",
		recoveryEndings[recovery.Recovered]:     "idempotent producers",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("%q lacks %q", text, want)
		}
	}
}

func TestImportAcrossGaps(t *testing.T) {
	r := newGapRig(t)
	x := &copying{T: t, environ: r.environ}
	line := func(n int) string { return fmt.Sprintf(`{"id":"%d","text":"m%[1]d"}`+"\n", n) }
	x.pipe(line(1), "topic import shop orders --append", ExitOK, "")
	x.pipe(line(1)+line(2), "topic import shop orders --resume --from-offsets 2", ExitOK, "")
	x.pipe(x.must("topic export shop orders").stdout, "topic import shop orders --resume", ExitOK, "")

	restore := r.backUp()
	in, out := io.Pipe()
	defer in.Close()
	imported := x.background(t.Context(), "topic import shop orders --append", in, io.Discard)
	io.WriteString(out, line(3))
	r.resumes(2, "m1m2m3")
	restore()
	io.WriteString(out, line(4))
	out.Close()
	if got := imported(); got.status != int(ExitError) || !strings.Contains(got.stderr, "has lost messages during the import") {
		t.Errorf("exit %d, %s", got.status, got.stderr)
	}
}
