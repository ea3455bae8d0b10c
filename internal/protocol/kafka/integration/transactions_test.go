package integration

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/client"
	"galgo/internal/config"
	"galgo/internal/protocol/kafka/kafkatest"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/testutil/testenv"
)

// transactor sends the requests of one transactional producer to partition 1 of the crew's topic, which begins empty.
type transactor struct {
	*crew
	id       string
	version  int // of Kafka's transactions
	producer int64
	epoch    int16
	sequence int32
}

func (c *crew) transactor(id string, version int, timeout time.Duration) *transactor {
	x := &transactor{crew: c, id: id, version: version, producer: -1, epoch: -1}
	c.code(x.init(timeout), nil)
	return x
}

func (x *transactor) init(timeout time.Duration) int16 {
	a := x.conn.Ask(&kmsg.InitProducerIDRequest{Version: 4, TransactionalID: &x.id, TransactionTimeoutMillis: int32(timeout.Milliseconds()), ProducerID: x.producer, ProducerEpoch: x.epoch}).(*kmsg.InitProducerIDResponse)
	if a.ErrorCode == 0 {
		x.producer, x.epoch, x.sequence = a.ProducerID, a.ProducerEpoch, 0
	}
	return a.ErrorCode
}

func (x *transactor) add(partitions ...int32) (codes []int16) {
	a := x.conn.Ask(&kmsg.AddPartitionsToTxnRequest{Version: 3, TransactionalID: x.id, ProducerID: x.producer, ProducerEpoch: x.epoch,
		Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: crewTopic, Partitions: partitions}}}).(*kmsg.AddPartitionsToTxnResponse)
	for _, p := range a.Topics[0].Partitions {
		codes = append(codes, p.ErrorCode)
	}
	return codes
}

// produce does not add the partition in version 1.
func (x *transactor) produce(value string) int16 {
	b := producedBy(x.producer, x.epoch, x.sequence, []kmsg.Record{{Key: []byte(value[:1]), Value: []byte(value)}})
	q := produceOf(1, markTransactional(b))
	q.Version, q.TransactionID, q.Topics[0].Topic = int16(10+x.version), &x.id, crewTopic
	code := producedIn(x.conn.Ask(q)).ErrorCode
	if code == 0 {
		x.sequence++
	}
	return code
}

func (x *transactor) write(values ...string) {
	x.t.Helper()
	if x.version == 1 {
		x.is(x.add(1), "[0]")
	}
	for _, v := range values {
		x.code(x.produce(v), nil)
	}
}

func (x *transactor) endRequest(commit bool) *kmsg.EndTxnRequest {
	return &kmsg.EndTxnRequest{Version: int16(3 + x.version), TransactionalID: x.id, ProducerID: x.producer, ProducerEpoch: x.epoch, Commit: commit}
}

func (x *transactor) end(commit bool) int16 {
	a := x.conn.Ask(x.endRequest(commit)).(*kmsg.EndTxnResponse)
	if a.ErrorCode == 0 && x.version == 2 {
		x.producer, x.epoch, x.sequence = a.ProducerID, a.ProducerEpoch, 0
	}
	return a.ErrorCode
}

func (x *transactor) commitOffset(by *kmsg.JoinGroupResponse, offset int64) int16 {
	if x.version == 1 {
		x.code(x.conn.Ask(&kmsg.AddOffsetsToTxnRequest{Version: 3, TransactionalID: x.id, ProducerID: x.producer, ProducerEpoch: x.epoch, Group: "crew"}).(*kmsg.AddOffsetsToTxnResponse).ErrorCode, nil)
	}
	return x.conn.Ask(&kmsg.TxnOffsetCommitRequest{
		Version: int16(3 + x.version), TransactionalID: x.id, Group: "crew", ProducerID: x.producer, ProducerEpoch: x.epoch, Generation: by.Generation, MemberID: by.MemberID,
		Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: crewTopic, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: offset}}}},
	}).(*kmsg.TxnOffsetCommitResponse).Topics[0].Partitions[0].ErrorCode
}

// fetched returns the values from an offset on, "control@offset" for a control record, and then stable offset/high watermark.
func (c *crew) fetched(isolation int8, offset int64) (list []string) {
	p := c.conn.Ask(&kmsg.FetchRequest{Version: 11, MaxBytes: 1 << 20, IsolationLevel: isolation, SessionEpoch: -1, Topics: []kmsg.FetchRequestTopic{
		{Topic: crewTopic, Partitions: []kmsg.FetchRequestTopicPartition{{Partition: 1, FetchOffset: offset, PartitionMaxBytes: 1 << 20}}},
	}}).(*kmsg.FetchResponse).Topics[0].Partitions[0]
	c.code(p.ErrorCode, nil)
	for rest := p.RecordBatches; len(rest) > 0; {
		var b kmsg.RecordBatch
		var r kmsg.Record
		c.ok(errors.Join(b.ReadFrom(rest), r.ReadFrom(b.Records)))
		if rest = rest[12+b.Length:]; b.Attributes&0x20 != 0 {
			r.Value = fmt.Append(nil, "control@", b.FirstOffset)
		}
		list = append(list, string(r.Value))
	}
	return append(list, fmt.Sprint(p.LastStableOffset, "/", p.HighWatermark))
}

// polled returns what a client of Iggy's protocol gets, and the current offset.
func (c *crew) polled(from galgo.PollingStrategy, count uint32) (list []string) {
	b, err := c.own.Poll(c.t.Context(), client.PollRequest{Stream: crewStreamID, Topic: crewTopicID, Partition: 1, Strategy: from, Count: count})
	c.ok(err)
	for m := range b.Messages() {
		list = append(list, string(m.Payload))
	}
	return append(list, fmt.Sprint(b.CurrentOffset))
}

// stableOffset returns the offset of partition 0, or the error.
func (c *crew) stableOffset() any {
	p := c.conn.Ask(&kmsg.OffsetFetchRequest{Version: 7, Group: "crew", RequireStable: true, Topics: []kmsg.OffsetFetchRequestTopic{{Topic: crewTopic, Partitions: []int32{0}}}}).(*kmsg.OffsetFetchResponse).Topics[0].Partitions[0]
	if p.ErrorCode != 0 {
		return kerr.TypedErrorForCode(p.ErrorCode).Message
	}
	return p.Offset
}

func inBothVersions(t *testing.T, test func(c *crew, version int)) {
	for version := 1; version <= 2; version++ {
		t.Run(fmt.Sprint("version ", version), func(t *testing.T) { test(newCrew(t, kafkatest.Start(t)), version) })
	}
}

func TestReadersGetOnlyCommittedMessages(t *testing.T) {
	inBothVersions(t, func(c *crew, version int) {
		a, b := c.transactor("a", version, time.Minute), c.transactor("b", version, time.Minute)
		a.write("a0")
		b.write("b1")
		a.write("a2")
		c.is(c.fetched(0, 0), "[a0 b1 a2 0/3]")
		c.is(c.fetched(1, 0), "[0/3]")
		c.is(c.fetched(1, 2), "[0/3]")
		c.code(b.end(true), nil)
		c.is(c.polled(galgo.FromFirst(), 9), "[0]")

		c.code(a.end(false), nil)
		c.is(c.fetched(1, 0), "[b1 3/3]")
		c.is(c.fetched(1, 2), "[control@2 3/3]")
		c.is(c.fetched(0, 0), "[a0 b1 a2 3/3]")
		c.is(c.polled(galgo.FromFirst(), 1), "[b1 1]")

		a.write("a3")
		c.code(a.end(true), nil)
		b.write("b4")
		c.is(c.polled(galgo.FromLast(), 2), "[b1 a3 3]")
		admin := kadm.NewClient(c.Kafka())
		stable, _ := admin.ListCommittedOffsets(c.t.Context(), crewTopic)
		ends, _ := admin.ListEndOffsets(c.t.Context(), crewTopic)
		c.is([]int64{stable[crewTopic][1].Offset, ends[crewTopic][1].Offset}, "[4 5]")
	})
}

// heldSyncs delays the syncs of the partitions' log while it is locked.
type heldSyncs struct {
	sync.RWMutex
	shard string // empty for all
}

func (*heldSyncs) SyncBegins() {}

func (h *heldSyncs) SyncEnded(name string, _ bool, _ time.Duration) {
	if strings.HasPrefix(name, "shards/"+h.shard) {
		h.RLock()
		defer h.RUnlock()
	}
}

func TestACommitIsFetchedBeforeItsEndIsDurable(t *testing.T) {
	t.Parallel()
	syncs := new(heldSyncs)
	c := newCrew(t, kafkatest.StartOn(t, disk.Observed(memdisk.New(memdisk.Options{}), syncs)))
	x := c.transactor("a", 2, time.Minute)
	x.write("a0")
	consumer := c.Dial()
	waiting := consumer.Send(&kmsg.FetchRequest{Version: 11, MinBytes: 2, MaxWaitMillis: 60_000, MaxBytes: 1 << 20, IsolationLevel: 1, SessionEpoch: -1,
		Topics: []kmsg.FetchRequestTopic{{Topic: crewTopic, Partitions: []kmsg.FetchRequestTopicPartition{{Partition: 1, PartitionMaxBytes: 1 << 20}}}}})
	c.is(c.fetched(1, 0), "[0/1]")

	syncs.Lock()
	release := sync.OnceFunc(syncs.Unlock)
	defer release()
	committed := c.Dial().Send(x.endRequest(true))
	if p := waiting().(*kmsg.FetchResponse).Topics[0].Partitions[0]; len(p.RecordBatches) == 0 || p.LastStableOffset != 1 {
		t.Errorf("the waiting fetch gets %d bytes and the stable offset %d", len(p.RecordBatches), p.LastStableOffset)
	}
	c.is(c.fetched(1, 0), "[a0 1/1]")
	c.is(c.polled(galgo.FromFirst(), 9), "[0]")
	listed := consumer.Send(&kmsg.ListOffsetsRequest{Version: 7, IsolationLevel: 1,
		Topics: []kmsg.ListOffsetsRequestTopic{{Topic: crewTopic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Partition: 1, Timestamp: -1}}}}})
	c.code(committed().(*kmsg.EndTxnResponse).ErrorCode, nil) // It gives up waiting for the partition.
	release()
	c.is(listed().(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].Offset, "1")
}

func TestEndsAreRetriedAndProducersFenced(t *testing.T) {
	inBothVersions(t, func(c *crew, version int) {
		x := c.transactor("a", version, time.Minute)
		c.code(x.end(true), kerr.InvalidTxnState)
		x.write("first")
		again := *x
		c.code(x.end(true), nil)
		c.code(again.end(false), kerr.InvalidTxnState)
		c.code(again.end(true), nil)
		c.is(again.epoch, fmt.Sprint(x.epoch))

		x.write("zombie")
		next := c.transactor("a", version, time.Minute)
		c.code(x.produce("late"), kerr.InvalidProducerEpoch)
		c.code(x.end(true), kerr.ProducerFenced)
		c.code(x.init(time.Minute), kerr.ProducerFenced)
		next.write("second")
		c.code(next.end(true), nil)
		c.is(c.polled(galgo.FromFirst(), 9), "[first second 2]")
		next.producer++
		c.code(next.end(true), kerr.InvalidProducerIDMapping)
	})
}

func TestRefusedTransactions(t *testing.T) {
	c := newCrew(t, kafkatest.Start(t))
	x := c.transactor("a", 1, time.Hour)
	c.code(x.init(time.Hour+time.Millisecond), kerr.InvalidTransactionTimeout)
	c.code((&transactor{crew: c, id: "\xff", producer: -1}).init(time.Minute), kerr.InvalidRequest)
	c.is(x.add(1, 7), "[55 3]")
	c.code(x.produce("not added"), kerr.InvalidTxnState)

	c.makeTopic("other")
	other := c.as("other", 1, true)
	thief := *x
	thief.crew = other
	c.code(thief.init(time.Minute), kerr.TransactionalIDAuthorizationFailed)
	x.write("mine")
	c.code(thief.end(false), kerr.TransactionalIDAuthorizationFailed)
	c.is(other.transactor("own", 1, time.Minute).add(1), "[29]")
}

// This is KAFKA-17754.
func TestLateEndDoesNotEndTheNextTransaction(t *testing.T) {
	c := newCrew(t, kafkatest.Start(t))
	x := c.transactor("a", 1, time.Minute)
	x.write("first")
	givenUp := c.Dial()
	givenUp.Ask(&kmsg.ApiVersionsRequest{})
	c.code(x.end(true), nil)
	x.write("half")
	givenUp.Send(x.endRequest(true))
	if n, err := givenUp.Read(make([]byte, 1)); err != io.EOF {
		t.Fatalf("the connection is not closed: %d, %v", n, err)
	}
	c.is(c.polled(galgo.FromFirst(), 9), "[first 0]")

	x.crew = crewAt(t, c.Node) // as Flink does after a restart
	c.code(x.end(true), kerr.ConcurrentTransactions)
	c.code(x.end(true), nil)
	c.is(c.polled(galgo.FromFirst(), 9), "[first half 1]")
}

func TestOffsetsCommitWithTheirTransaction(t *testing.T) {
	t.Parallel()
	inBothVersions(t, func(c *crew, version int) {
		x := c.transactor("a", version, time.Minute)
		for _, step := range []struct {
			offset int64
			commit bool
			want   string
		}{{3, false, "-1"}, {4, true, "4"}, {5, false, "4"}} {
			c.code(x.commitOffset(outsider, step.offset), nil)
			c.is(c.stableOffset(), "UNSTABLE_OFFSET_COMMIT")
			open, err := c.own.Admin().Transactions(t.Context())
			c.ok(err)
			c.is(open[0].Groups, "[crew]")
			c.code(x.end(step.commit), nil)
			c.is(c.stableOffset(), step.want)
		}
		m := c.join("consumer", time.Minute)
		c.code(x.commitOffset(&kmsg.JoinGroupResponse{MemberID: m.MemberID, Generation: m.Generation - 1}, 6), kerr.IllegalGeneration)
		c.code(x.commitOffset(m, 7), nil)
		c.code(c.commit(m, 0, 8, ""), nil)
		c.code(x.end(true), nil)
		c.is(c.stableOffset(), "8")
	})
}

func TestTransactionTimesOut(t *testing.T) {
	inBothVersions(t, func(c *crew, version int) {
		x := c.transactor("a", version, 3*time.Second)
		x.write("slow")
		c.send(1, 1)
		c.until("readers go on", func() bool { return slices.Equal(c.polled(galgo.FromFirst(), 9), []string{"m", "1"}) })
		c.code(x.end(true), kerr.ProducerFenced)
		c.code(x.end(false), nil)
		c.code(x.init(time.Minute), nil)
		x.write("again")
		c.code(x.end(true), nil)
	})
}

func TestOperatorSeesAndAbortsATransaction(t *testing.T) {
	c := newCrew(t, kafkatest.Start(t))
	x, admin := c.transactor("a", 2, time.Minute), kadm.NewClient(c.Kafka())
	for _, abort := range []func(client.Transaction){
		func(open client.Transaction) { c.ok(c.own.Admin().AbortTransaction(t.Context(), open)) },
		func(open client.Transaction) { c.Do(fmt.Sprint("DELETE /v1/transactions/", open.Number), "").Want(204) },
		func(client.Transaction) {
			a := c.conn.Ask(&kmsg.WriteTxnMarkersRequest{Version: 1, Markers: []kmsg.WriteTxnMarkersRequestMarker{{
				ProducerID: x.producer, ProducerEpoch: x.epoch, Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: crewTopic, Partitions: []int32{1}}},
			}}})
			c.code(a.(*kmsg.WriteTxnMarkersResponse).Markers[0].Topics[0].Partitions[0].ErrorCode, nil)
		},
	} {
		x.write("stuck", "too")
		open, err := c.own.Admin().Transactions(t.Context())
		c.ok(err)
		last := open[len(open)-1]
		c.is([]any{last.ID, last.State, last.User, last.Topics, last.Held}, "[a open iggy [shop.orders] 2]")
		listed, err := admin.ListTransactions(t.Context(), nil, []string{"Ongoing"})
		c.ok(err)
		described, err := admin.DescribeTransactions(t.Context(), "a")
		c.ok(err)
		producers, err := admin.DescribeProducers(t.Context(), described["a"].Topics)
		c.ok(err)
		c.is([]any{listed.TransactionalIDs(), producers[crewTopic].Partitions[1].ActiveProducers[x.producer].CurrentTxnStartOffset >= 0}, "[[a] true]")

		abort(last)
		c.Do(fmt.Sprint("DELETE /v1/transactions/", last.Number), "").Want(404)
		c.code(x.end(true), kerr.ProducerFenced)
		c.code(x.end(false), nil)
	}
	c.is(c.fetched(1, 0), "[control@5 6/6]")
}

// The cleaner is turned off, and the topic has no limits. The list of aborted offsets must stay bounded all the same.
func TestManyAbortsAreRemoved(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	c := newCrew(t, kafkatest.Start(t, func(c *config.Config) {
		c.DataMaintenance.Messages.Enabled, c.DataMaintenance.Messages.Interval = false, 100*time.Millisecond
	}))
	const aborts = 4200
	kept, lost := c.transactor("kept", 2, time.Hour), c.transactor("lost", 2, time.Hour)
	for range aborts {
		kept.write("kept")
		lost.write("lost")
	}
	c.code(kept.end(true), nil)
	c.code(lost.end(false), nil)
	c.until("the aborted messages are gone", func() bool { return c.fetched(0, 2*aborts-1)[0] != "lost" })
	c.is(c.fetched(0, 2*aborts-1), fmt.Sprintf("[control@%d %d/%[2]d]", 2*aborts-1, 2*aborts))
	c.is(slices.Compact(c.polled(galgo.FromFirst(), 2*aborts)), fmt.Sprintf("[kept %d]", 2*aborts-2))
	c.is(len(c.polled(galgo.FromFirst(), 2*aborts)), fmt.Sprint(aborts+1))
}

// Two programs run the same transformation at once, and one of them fails now and then.
func TestTransformStoresEachResultOnce(t *testing.T) {
	t.Parallel()
	nodes := kafkatest.StartCluster(t)
	c := newCrew(t, nodes[0])
	c.makeTopic("out")
	ctx, stop := context.WithCancel(t.Context())
	ended, errFlaky := make(chan error, 2), errors.New("flaky")
	for i, n := range nodes[1:] {
		own, calls := n.Client(), 0
		go func() {
			err := errFlaky
			for errors.Is(err, errFlaky) {
				err = own.Transform(ctx, client.TransformConfig{Topic: crewTopic, Group: "crew", To: "shop.out"}, func(_ context.Context, r *galgo.Record) ([]galgo.Record, error) {
					if calls++; i == 0 && calls%17 == 0 {
						return nil, errFlaky
					}
					return []galgo.Record{{Key: fmt.Append(nil, r.Offset), Value: fmt.Append(nil, r.Partition, r.Offset)}}, nil
				})
			}
			ended <- err
		}()
	}
	for range 20 {
		c.send(0, 7)
		c.send(1, 10)
	}
	c.until("all is transformed", func() bool { return fmt.Sprint(c.offsets()) == "[0:150 1:200]" || len(ended) > 0 })
	stop()
	for range 2 {
		if err := <-ended; !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
	}
	var values []string
	c.until("the output is complete", func() bool {
		reader, err := client.NewReader(c.own, client.ReaderConfig{Topics: []string{"shop.out"}, End: client.End()})
		c.ok(err)
		defer reader.Close(t.Context())
		values = nil
		for r, err := range reader.Records(t.Context()) {
			c.ok(err)
			values = append(values, string(r.Value))
		}
		return len(values) >= 350
	})
	c.is([]int{len(values), len(slices.Compact(slices.Sorted(slices.Values(values))))}, "[350 350]")
}

func TestTransactionalIDStaysWithItsUser(t *testing.T) {
	t.Parallel()
	c := newCrew(t, kafkatest.Start(t))
	ann, bob := c.as("ann", 0, true), c.as("bob", 0, true)
	start := func(by *crew, id string) int16 {
		return (&transactor{crew: by, id: id, producer: -1, epoch: -1}).init(time.Minute)
	}
	c.code(start(ann, "a"), nil)
	c.code(start(c, "a"), nil) // An operator fences the producer.
	c.code(start(bob, "a"), kerr.TransactionalIDAuthorizationFailed)
	c.code(start(ann, "a"), nil)
	c.code(start(ann, "galgo-transform-crew"), kerr.TransactionalIDAuthorizationFailed)
	c.ok(c.own.DeleteUser(t.Context(), galgo.NamedID("ann")))
	c.code(start(bob, "a"), nil)
}

// Records whose times lie far apart take a batch each, and together are more than a partition queues.
func TestTransformCopiesABacklog(t *testing.T) {
	c := newCrew(t, kafkatest.Start(t))
	c.makeTopic("out")
	c.send(0, 490)
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() {
		ended <- c.Node.Client().Transform(ctx, client.TransformConfig{Topic: crewTopic, Group: "crew", To: "shop.out"}, func(_ context.Context, r *galgo.Record) ([]galgo.Record, error) {
			return []galgo.Record{{Value: make([]byte, 1000), Time: time.Unix(1e9+7200*int64(r.Offset), 0)}}, nil
		})
	}()
	c.until("all is transformed", func() bool { return fmt.Sprint(c.offsets()) == "[0:500]" || len(ended) > 0 })
	if stop(); !errors.Is(<-ended, context.Canceled) {
		t.Error("the transformation has failed")
	}
}

func TestLibrdkafkaIsWokenIfItsOffsetsDoNotArrive(t *testing.T) {
	t.Parallel()
	c := newCrew(t, kafkatest.Start(t))
	connect := func(software string) *kafkatest.Conn {
		c.conn = c.Dial()
		c.conn.Ask(&kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: software, ClientSoftwareVersion: "1"})
		return c.conn
	}
	announce := func(id string) *transactor {
		x := c.transactor(id, 1, time.Minute)
		c.code(c.conn.Ask(&kmsg.AddOffsetsToTxnRequest{Version: 3, TransactionalID: id, ProducerID: x.producer, ProducerEpoch: x.epoch, Group: "crew"}).(*kmsg.AddOffsetsToTxnResponse).ErrorCode, nil)
		return x
	}
	outside := &kmsg.JoinGroupResponse{Generation: -1}
	java := connect("java")
	announce("java")
	prompt := connect("librdkafka")
	c.code(announce("prompt").commitOffset(outside, 1), nil)
	hanging := connect("librdkafka")
	x := announce("hanging")
	if _, err := hanging.Read(make([]byte, 1)); err != io.EOF {
		t.Fatalf("the connection stays: %v", err)
	}
	connect("librdkafka")
	c.code(x.commitOffset(outside, 2), nil)
	c.code(x.end(true), nil)
	if java.Ask(new(kmsg.ApiVersionsRequest)) == nil || prompt.Ask(new(kmsg.ApiVersionsRequest)) == nil {
		t.Error("the connection of a producer that does not hang is closed")
	}
}
