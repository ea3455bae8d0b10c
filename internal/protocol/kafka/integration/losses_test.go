package integration

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/client"
	"galgo/internal/config"
	"galgo/internal/protocol/kafka/kafkatest"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/testutil/testenv"
)

const lossPath = "/v1/streams/kafka/topics/t"

var lossStream, lossTopic = galgo.NamedID("kafka"), galgo.NamedID("t")

func retainsOften(c *config.Config) { c.DataMaintenance.Messages.Interval = 20 * time.Millisecond }

// losses has the topic t, from which retention takes messages.
type losses struct {
	*testing.T
	n      *kafkatest.Node
	native *client.Client
	cursor string // of /v1, at offset 10

	beforeExpiry func() // may be nil
}

func newLosses(t *testing.T, n *kafkatest.Node, partitions int32, configs ...string) *losses {
	return &losses{T: t, n: withTopic(n, partitions, configs...), native: n.Client()}
}

func (l *losses) must(_ any, err error) {
	l.Helper()
	if err != nil {
		l.Fatal(err)
	}
}

func (l *losses) await(n *kafkatest.Node, line, text string) {
	for !strings.Contains(string(n.Do(line, "").Body), text) {
		time.Sleep(10 * time.Millisecond)
	}
}

func (l *losses) send(partition int32, count int) {
	all := make([]kmsg.Record, count)
	for i := range all {
		all[i] = kmsg.Record{Key: fmt.Append(nil, i), Value: []byte("v")}
	}
	mustProduce(l.T, l.n.Dial(), partition, producedBy(-1, -1, -1, all))
}

// expire lets retention take all that was sent, and nothing that is sent later.
func (l *losses) expire(end int) {
	l.must(nil, l.native.Admin().AlterConfigs(l.Context(), "t", map[string]*string{"retention.ms": new("1ms"), "keep.unread": new("false")}))
	l.await(l.n, "GET "+lossPath, fmt.Sprintf(`"first_offset":%d,`, end))
	l.must(nil, l.native.Admin().AlterConfigs(l.Context(), "t", map[string]*string{"retention.ms": new("1d")}))
}

// read returns what a Reader meets up to the present end: the losses, and the offsets.
func (l *losses) read(c *client.Client, cfg client.ReaderConfig) (met []string) {
	l.Helper()
	cfg.Topics, cfg.End, cfg.ManualCommit = []string{"t"}, client.End(), cfg.Group != ""
	r, err := client.NewReader(c, cfg)
	l.must(r, err)
	defer r.Close(l.Context())
	for {
		record, err := r.Next(l.Context())
		lost, isLoss := errors.AsType[*client.LostError](err)
		switch {
		case errors.Is(err, io.EOF):
			return met
		case isLoss:
			met = append(met, fmt.Sprintf("p%d lost %d from %d", lost.Partition, lost.Count, lost.Offset))
		default:
			l.must(record, err)
			met = append(met, fmt.Sprint(record.Offset))
		}
	}
}

func (l *losses) want(what string, got any, want string) {
	l.Helper()
	if fmt.Sprint(got) != want {
		l.Errorf("%s: got %v, want %s", what, got, want)
	}
}

// loseBehindPins sends 100 messages, of which a queue finishes all but 0, 10 and 50. Its readers stop at offset 10, and
// the queue "idle" at 0. Then retention takes what it can, and one more is sent.
func (l *losses) loseBehindPins(pin func(*client.Delivery) []client.Ack) {
	ctx, queue := l.Context(), l.native.Queue("t", "workers")
	l.must(queue.Create(ctx, client.Beginning(), client.QueueOptions{}))
	l.must(l.native.Queue("t", "idle").Create(ctx, client.Beginning(), client.QueueOptions{}))
	l.n.Do("POST "+lossPath+"/groups", `{"name":"behind"}`).Want(201)
	l.send(0, 100)
	for received := 0; received < 100; {
		jobs, err := queue.Receive(ctx, client.ReceiveOptions{Max: 100, Wait: time.Second, Lease: time.Hour})
		l.must(jobs, err)
		var acks []client.Ack
		for i, job := range jobs {
			if job.Offset == 0 || job.Offset == 10 || job.Offset == 50 {
				acks = append(acks, pin(&jobs[i])...)
			} else {
				acks = append(acks, client.Ack{Delivery: &jobs[i], Action: client.AckAccept})
			}
		}
		l.must(nil, queue.Acknowledge(ctx, acks))
		received += len(jobs)
	}
	var page struct{ Cursor string }
	l.n.Do("GET "+lossPath+"/messages?limit=10", "").Want(200).Into(&page)
	l.cursor = page.Cursor
	l.n.Do("POST "+lossPath+"/groups/behind/seek", `{"offset":10}`).Want(200)
	if l.beforeExpiry != nil {
		l.beforeExpiry()
	}
	l.expire(100)
	l.send(0, 1)
}

// wantOutOfRange reports whether the node has a replica. The others send Kafka's clients elsewhere.
func (l *losses) wantOutOfRange(n *kafkatest.Node) (hasReplica bool) {
	l.Helper()
	kafka := n.Dial()
	if fetchedText(kafka.Ask(fetchOf(100))) == "p0 error 6" {
		return false
	}
	for _, offset := range []int64{1, 10, 99} {
		l.want(fmt.Sprint("a fetch at ", offset), fetchedText(kafka.Ask(fetchOf(offset))), "p0 error 1")
	}
	l.want("the earliest offset", kafka.Ask(listingOf("t", -2)).(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].Offset, "100")
	l.want("a fetch from there", fetchedText(kafka.Ask(fetchOf(100))), "p0 1 of 100..101")
	return true
}

// wantReports asks one node in galgo's own protocols.
func (l *losses) wantReports(n *kafkatest.Node) {
	l.Helper()
	l.await(n, "GET "+lossPath, `"first_offset":100,"end_offset":101`)
	native := n.Client()
	n.Do("GET "+lossPath+"/messages?cursor="+l.cursor, "").Want(200, `"gaps":[{"partition":0,"reason":"retention","count":90}]`, `"offset":100`)
	n.Do("GET "+lossPath+"/messages?from=start", "").Want(200, `"gaps":[]`, `"offset":100`)

	l.want("a group", l.read(native, client.ReaderConfig{Group: "behind"}), "[p0 lost 90 from 10 100]")
	l.want("a reader at an offset", l.read(native, client.ReaderConfig{Start: client.AtOffset(10)}), "[p0 lost 90 from 10 100]")
	l.want("a reader from the start", l.read(native, client.ReaderConfig{}), "[100]")
	l.want("a new group", l.read(native, client.ReaderConfig{Group: "new"}), "[100]")

	polled, err := native.Poll(l.Context(), client.PollRequest{Stream: lossStream, Topic: lossTopic, Strategy: galgo.FromOffset(10), Count: 5})
	l.must(polled, err)
	l.want("a poll", polled.Len(), "1")
}

func deadLetter(job *client.Delivery) []client.Ack {
	return []client.Ack{{Delivery: job, Action: client.AckReject}}
}

func TestAPinnedJobHidesNoLoss(t *testing.T) {
	t.Parallel()
	finish := func(job *client.Delivery) []client.Ack {
		return []client.Ack{{Delivery: job, Action: client.AckAccept}}
	}
	delay := func(job *client.Delivery) []client.Ack {
		return []client.Ack{{Delivery: job, Action: client.AckDelay, Delay: time.Hour}}
	}
	for name, c := range map[string]struct {
		pin    func(*client.Delivery) []client.Ack
		policy string
	}{
		"no pin": {finish, "delete"}, "dead": {deadLetter, "delete"}, "delayed": {delay, "delete"}, "compacted": {deadLetter, "compact,delete"},
		"leased": {func(*client.Delivery) []client.Ack { return nil }, "delete"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newLosses(t, kafkatest.Start(t, retainsOften), 1, "cleanup.policy="+c.policy)
			l.loseBehindPins(c.pin)
			l.wantReports(l.n)
			l.want("Kafka is served", l.wantOutOfRange(l.n), "true")
			l.n.Do("GET "+lossPath+"/queues/idle", "").Want(200, `"removed":100`)
			if name != "no pin" {
				l.n.Do("GET "+lossPath+"/partitions/0/messages/50", "").Want(200, `"offset":50`)
			}
		})
	}
}

func TestALossBehindPinsIsReportedAfterARestartAndTheQueueKeepsItsJobs(t *testing.T) {
	t.Parallel()
	d := memdisk.New(memdisk.Options{})
	l := newLosses(t, kafkatest.StartOn(t, d, retainsOften), 1)
	l.loseBehindPins(deadLetter)
	l.n.Stop()
	n := kafkatest.StartOn(t, d, retainsOften)
	l.wantReports(n)
	l.want("Kafka is served", l.wantOutOfRange(n), "true")

	queue := n.Client().Queue("t", "workers")
	l.must(queue.Seek(t.Context(), client.QueueSeek{To: client.Beginning(), Force: true}))
	jobs, err := queue.Receive(t.Context(), client.ReceiveOptions{Wait: 30 * time.Second})
	l.must(jobs, err)
	l.want("the first job after a seek to the start", jobs[0].Offset, "0")

	l.must(nil, queue.Acknowledge(t.Context(), client.AckAll(jobs, client.AckReject)))
	n.Dial().Ask(shareSeekOf("workers", "t", 100))
	jobs, err = queue.Receive(t.Context(), client.ReceiveOptions{Wait: 30 * time.Second})
	l.must(jobs, err)
	l.want("the first job after a reset to Kafka's earliest offset", jobs[0].Offset, "0")
}

func TestALossBehindPinsIsReportedInTheColdTier(t *testing.T) {
	t.Parallel()
	l := newLosses(t, kafkatest.Start(t, retainsOften, func(c *config.Config) { c.Store.URL = t.TempDir() }), 1, "remote.storage.enable=true", "local.retention.ms=1", "segment.ms=1")
	l.beforeExpiry = func() {
		l.n.Do("DELETE "+lossPath+"/queues/idle?force=true", "").Want(204) // A backlog keeps its segments on the disk.
		for strings.Contains(string(l.n.Do("GET "+lossPath, "").Body), `"cold_bytes":0`) {
			time.Sleep(10 * time.Millisecond)
		}
	}
	l.loseBehindPins(deadLetter)
	l.wantReports(l.n)
	l.want("Kafka is served", l.wantOutOfRange(l.n), "true")
}

// With three replicas two nodes are followers, and with one they lack the partition.
func TestALossBehindPinsIsReportedByEveryNode(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	nodes := kafkatest.StartCluster(t, retainsOften, func(c *config.Config) {
		c.Cluster.Auth = config.ClusterAuth{Enabled: true, SharedSecret: strings.Repeat("s", 32)}
	})
	nodes[0].Do("POST /v1/streams", `{"name":"kafka"}`).Want(201)
	for _, replicas := range []string{"3", "1"} {
		nodes[0].Do("POST /v1/streams/kafka/topics", `{"name":"t","partition_count":1,"options":{"replicas":"`+replicas+`"}}`).Want(201)
		l := &losses{T: t, n: nodes[0], native: nodes[0].Client()}
		l.loseBehindPins(deadLetter)
		served := 0
		for _, n := range nodes {
			l.wantReports(n)
			if l.wantOutOfRange(n) {
				served++
			}
		}
		l.want("the nodes that serve Kafka", served, replicas)
		l.must(nil, l.native.DeleteTopic(t.Context(), lossStream, lossTopic))
	}
}

func TestAGroupWithoutAnOffsetIsToldWhatItHasLost(t *testing.T) {
	t.Parallel()
	d := memdisk.New(memdisk.Options{})
	l := newLosses(t, kafkatest.StartOn(t, d, retainsOften), 1)
	create := func(name string) { l.must(l.native.CreateConsumerGroup(t.Context(), lossStream, lossTopic, name)) }
	create("created")
	l.want("a reader of the empty partition", l.read(l.native, client.ReaderConfig{Group: "joined"}), "[]")
	l.send(0, 30)
	l.expire(30)
	create("later")
	create("skipping")
	create("reset")
	l.send(0, 20)
	l.expire(50)
	l.send(0, 1)
	reset := galgo.Consumer{Kind: galgo.ConsumerGroup, ID: galgo.NamedID("reset")}
	l.must(nil, l.native.JoinConsumerGroup(t.Context(), lossStream, lossTopic, reset.ID))
	l.must(nil, l.native.StoreOffset(t.Context(), reset, lossStream, lossTopic, 0, 50))
	l.must(nil, l.native.DeleteOffset(t.Context(), reset, lossStream, lossTopic, 0))
	l.must(nil, l.native.LeaveConsumerGroup(t.Context(), lossStream, lossTopic, reset.ID))

	l.n.Stop()
	native := kafkatest.StartOn(t, d, retainsOften).Client()
	for group, want := range map[string]string{
		"created": "[p0 lost 50 from 0 50]", "joined": "[p0 lost 50 from 0 50]", "later": "[p0 lost 20 from 30 50]", "reset": "[50]", "new": "[50]",
	} {
		l.want(group, l.read(native, client.ReaderConfig{Group: group}), want)
	}
	l.want("a group that starts at the end", l.read(native, client.ReaderConfig{Group: "skipping", Start: client.End()}), "[]")
}

func TestAPartitionThatIsAddedLaterHidesNoLoss(t *testing.T) {
	t.Parallel()
	l := newLosses(t, kafkatest.Start(t, retainsOften), 1)
	l.n.Do("POST "+lossPath+"/groups", `{"name":"g"}`).Want(201)
	var page struct{ Cursor string }
	l.n.Do("GET "+lossPath+"/messages", "").Want(200).Into(&page)
	l.must(nil, l.native.CreatePartitions(t.Context(), lossStream, lossTopic, 1))
	l.send(1, 50)
	l.expire(50)
	l.n.Do("GET "+lossPath+"/messages?cursor="+page.Cursor, "").Want(200, `"gaps":[{"partition":1,"reason":"retention","count":50}]`)
	l.n.Do("GET "+lossPath+"/messages?from=start", "").Want(200, `"gaps":[]`)
	l.want("a group", l.read(l.native, client.ReaderConfig{Group: "g"}), "[p1 lost 50 from 0]")
}

func TestALossBehindPinsIsReportedAfterARestore(t *testing.T) {
	t.Parallel()
	store := "file://" + t.TempDir()
	nodes := kafkatest.StartCluster(t, retainsOften, func(c *config.Config) { c.Store.URL, c.Backup.Interval = store, 0 })
	l := newLosses(t, nodes[0], 1)
	l.loseBehindPins(deadLetter)
	l.n.Do("POST /v1/backups", "").Want(202)
	l.await(l.n, "GET /v1/overview", "newest_backup_at")

	n := kafkatest.Start(t)
	n.Do("POST /v1/restore", fmt.Sprintf(`{"url":%q,"stream":"kafka"}`, store)).Want(202)
	l.await(n, "GET /v1/restore", `"phase":"done`)
	l.want("a group", l.read(n.Client(), client.ReaderConfig{Group: "behind"}), "[p0 lost 90 from 10 100]")
	l.want("a fetch", fetchedText(n.Dial().Ask(fetchOf(10))), "p0 error 1")
	n.Do("GET "+lossPath+"/partitions/0/messages/50", "").Want(200, `"offset":50`)
}
