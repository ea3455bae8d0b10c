package integration

import (
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"galgo"
	"galgo/client"
	"galgo/internal/config"
	"galgo/internal/message/record"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/kafka/kafkatest"
	"galgo/internal/storage/disk/memdisk"
)

// keyedTopic is the topic t with three partitions, for tests of the places of its keys.
type keyedTopic struct {
	*crew
	producer *kgo.Client
}

const (
	keyedPartitions = 3
	keyedKeys       = 20
)

func keyedAt(t *testing.T, n *kafkatest.Node, options ...kgo.Opt) keyedTopic {
	return keyedTopic{crewAt(t, n), n.Kafka(append(options, kgo.DefaultProduceTopic("t"), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))...)}
}

func newKeyedTopic(t *testing.T, configs ...string) keyedTopic {
	return keyedAt(t, withTopic(kafkatest.Start(t), keyedPartitions, configs...))
}

func (k keyedTopic) queue() client.Queue { return k.own.Queue("t", "work") }

func (k keyedTopic) ordered() keyedTopic {
	_, err := k.queue().Create(k.t.Context(), client.Beginning(), client.QueueOptions{Ordered: new(true)})
	k.ok(err)
	return k
}

func nthKey(i int) []byte { return fmt.Append(nil, "key-", i) }

// sendKey sends a job as a Kafka client with a hash does.
func (k keyedTopic) sendKey(hash galgo.KeyHash, key []byte) error {
	return k.producer.ProduceSync(k.t.Context(), &kgo.Record{Key: key, Value: key, Partition: int32(hash.Partition(key, keyedPartitions))}).FirstErr()
}

// sendKeys sends a job for each key, and returns the number of refusals.
func (k keyedTopic) sendKeys(hash galgo.KeyHash) (refused int) {
	for i := range keyedKeys {
		switch err := k.sendKey(hash, nthKey(i)); {
		case errors.Is(err, kerr.InvalidRecord):
			refused++
		case err != nil:
			k.t.Errorf("key %d: %v", i, err)
		}
	}
	return refused
}

// differing counts the keys to which two hashes give different partitions.
func differing(a, b galgo.KeyHash) string {
	n := 0
	for i := range keyedKeys {
		if a.Partition(nthKey(i), keyedPartitions) != b.Partition(nthKey(i), keyedPartitions) {
			n++
		}
	}
	return fmt.Sprint(n)
}

// stored returns the messages of the topic, and fails if a key has two partitions.
func (k keyedTopic) stored() (records []galgo.Record) {
	k.t.Helper()
	places := map[string]uint32{}
	for p := range uint32(keyedPartitions) {
		polled, err := k.own.Poll(k.t.Context(), client.PollRequest{Stream: kafkaStream, Topic: topicT, Partition: p, Strategy: galgo.FromFirst(), Count: 1000})
		k.ok(err)
		for m := range polled.Messages() {
			var r galgo.Record
			new(record.Decoder).Decode(m, &r)
			if at, seen := places[string(r.Key)]; seen && at != p && len(r.Key) > 0 {
				k.t.Errorf("%s is in the partitions %d and %d", r.Key, at, p)
			}
			places[string(r.Key)], records = p, append(records, r)
		}
	}
	return records
}

func (k keyedTopic) finish(jobs int) {
	k.until("all jobs are done", func() bool {
		got, err := k.queue().Receive(k.t.Context(), client.ReceiveOptions{Max: jobs})
		k.ok(err)
		k.ok(k.queue().Acknowledge(k.t.Context(), client.AckAll(got, client.AckAccept)))
		jobs -= len(got)
		return jobs == 0
	})
}

func (k keyedTopic) setHash(hash galgo.KeyHash) error {
	return k.own.UpdateTopic(k.t.Context(), kafkaStream, topicT, "t", client.TopicOption(galgo.OptionKeyHash, galgo.StringValue(hash.String())))
}

func (k keyedTopic) refuses(err error, want galgo.Code) {
	k.t.Helper()
	if code, _ := galgo.CodeOf(err); code != want {
		k.t.Errorf("got %v, want %v", err, want)
	}
}

func (k keyedTopic) awaitProblem(code string, want bool) {
	k.t.Helper()
	k.until("the problem "+code+" is listed: "+fmt.Sprint(want), func() bool {
		all, err := k.own.Admin().Problems(k.t.Context())
		k.ok(err)
		return strings.Contains(fmt.Sprint(all), code+" ") == want
	})
}

// sendByGalgo sends each key with the Writer, SendMessages, /v1 and Iggy's HTTP API.
func (k keyedTopic) sendByGalgo() {
	k.t.Helper()
	ctx, own := k.t.Context(), k.Client()
	w := client.NewWriter(own, client.WriterConfig{Topic: "t"})
	for i := range keyedKeys {
		key := nthKey(i)
		err := w.Write(ctx, galgo.Record{Key: key, Value: key})
		k.ok(err)
		_, err = own.SendMessages(ctx, kafkaStream, topicT, galgo.ByKey(key), []galgo.Message{{Payload: key}})
		k.ok(err)
		k.Do("POST /v1/topics/t/payloads?key="+string(key), "1").Want(http.StatusOK)
		k.Do("POST /streams/kafka/topics/t/messages", byMessagesKey(key)).Want(http.StatusCreated)
	}
}

func byMessagesKey(key []byte) string {
	return fmt.Sprintf(`{"partitioning":{"kind":"messages_key","value":%q},"messages":[{"payload":"MQ=="}]}`, base64.StdEncoding.EncodeToString(key))
}

func TestFirstKeysSettleTheHashOfAnOrderedTopic(t *testing.T) {
	t.Parallel()
	hashes := []galgo.KeyHash{galgo.KeyHashKafka, galgo.KeyHashLibrdkafka, galgo.KeyHashIggy}
	for i, first := range hashes {
		k, second := newKeyedTopic(t).ordered(), hashes[(i+1)%len(hashes)]
		k.is(k.sendKeys(first), "0")
		k.Do("GET /v1/topics/t", "").Want(http.StatusOK, `"key_hash":"`+first.String()+`"`)
		k.is(k.sendKeys(second), differing(first, second))
		k.is(keyedAt(t, k.Node, kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.DisableIdempotentWrite()).sendKeys(second), differing(first, second))
		k.sendByGalgo()
		for _, r := range k.stored() {
			if r.Key == nil {
				t.Errorf("%v: a message has lost its key", first)
			}
		}
	}
}

func TestRefusalOfAKeyNamesTheSetting(t *testing.T) {
	t.Parallel()
	log := &lineCounter{TB: t, message: "would lose the order", detail: "partitioner=murmur2_random"}
	k := keyedAt(t, withTopic(kafkatest.Start(log), keyedPartitions)).ordered()
	k.is(k.sendKeys(galgo.KeyHashKafka), "0")
	k.sendKeys(galgo.KeyHashLibrdkafka)
	k.is(log.lines.Load() > 0, "true")

	key := nthKey(0)
	wrong := (galgo.KeyHashKafka.Partition(key, keyedPartitions) + 1) % keyedPartitions
	err := client.NewWriter(k.own, client.WriterConfig{Topic: "t", ManualPartitions: true}).Write(t.Context(), galgo.Record{Key: key, Value: key, Partition: wrong})
	k.refuses(err, galgo.CodeKeyMisplaced)
	k.is(strings.Contains(fmt.Sprint(err), "--key-hash custom"), "true")
	k.Do(fmt.Sprint("POST /v1/topics/t/messages?partition=", wrong), `{"messages":[{"key":"key-0","text":"1"}]}`).Want(http.StatusBadRequest, "message 1 of the request", "name no partition")

	large := &kgo.Record{Key: key, Value: make([]byte, 100_000), Partition: int32(wrong)} // It arrives compressed.
	k.is(errors.Is(k.producer.ProduceSync(t.Context(), large).FirstErr(), kerr.InvalidRecord), "true")
	for p := range int32(keyedPartitions) { // librdkafka sends an empty key anywhere.
		k.ok(k.producer.ProduceSync(t.Context(), &kgo.Record{Key: []byte{}, Partition: p}, &kgo.Record{Partition: p}).FirstErr())
	}
	k.stored()
}

func TestConcurrentFirstSendersSettleOneHash(t *testing.T) {
	t.Parallel()
	nodes := kafkatest.StartCluster(t)
	keyedAt(t, withTopic(nodes[0], keyedPartitions)).ordered()
	var senders sync.WaitGroup
	refused := make([]int, len(nodes))
	for i, n := range nodes {
		k := keyedAt(t, n)
		_, err := k.queue().Describe(t.Context())
		k.ok(err)
		senders.Go(func() { refused[i] = k.sendKeys(galgo.KeyHash(i)) })
	}
	senders.Wait()
	k := keyedAt(t, nodes[0])
	k.until("all is stored", func() bool { return len(k.stored()) == 3*keyedKeys-refused[0]-refused[1]-refused[2] })
	k.is(min(refused[0], refused[1], refused[2]), "0")
}

func TestKeysFromBeforeTheUpgradeSettleTheHashForGood(t *testing.T) {
	t.Parallel()
	disk := memdisk.New(memdisk.Options{})
	t.Run("before", func(t *testing.T) {
		k := keyedAt(t, withTopic(kafkatest.StartOn(t, disk, func(c *config.Config) { c.Cluster.LevelMax = int(schema.Level6) }), keyedPartitions)).ordered()
		k.is(k.sendKeys(galgo.KeyHashLibrdkafka), "0")
		k.refuses(k.setHash(galgo.KeyHashCustom), galgo.CodeInvalidOptionValue) // A node of the previous release could not apply it.
	})
	for _, phase := range []string{"upgraded", "restarted"} {
		t.Run(phase, func(t *testing.T) {
			k := keyedAt(t, kafkatest.StartOn(t, disk))
			k.Do("POST /v1/cluster/upgrade", "").Want(http.StatusNoContent)
			if phase == "restarted" { // Only the metadata can know the hash then.
				k.ok(k.own.PurgeTopic(t.Context(), kafkaStream, topicT))
			}
			k.is(k.sendKeys(galgo.KeyHashKafka), differing(galgo.KeyHashKafka, galgo.KeyHashLibrdkafka))
			k.is(k.sendKeys(galgo.KeyHashLibrdkafka), "0")
		})
	}
}

func TestGalgoFollowsTheHashOfACompactedTopic(t *testing.T) {
	t.Parallel()
	k := newKeyedTopic(t, "cleanup.policy=compact")
	k.is(k.sendKeys(galgo.KeyHashLibrdkafka), "0")
	k.sendByGalgo()
	k.is(len(k.stored()), fmt.Sprint(5*keyedKeys))
	k.awaitProblem("keys_misplaced", false)

	k.is(k.sendKeys(galgo.KeyHashKafka), "0")
	k.awaitProblem("keys_misplaced", true)
	k.ok(k.setHash(galgo.KeyHashCustom))
	k.awaitProblem("keys_misplaced", false)
}

func TestMisplacedJobsAreAProblemUntilTheyAreDone(t *testing.T) {
	t.Parallel()
	disk := memdisk.New(memdisk.Options{})
	t.Run("before", func(t *testing.T) {
		k := keyedAt(t, withTopic(kafkatest.StartOn(t, disk, func(c *config.Config) { c.Cluster.LevelMax = int(schema.Level6) }), keyedPartitions)).ordered()
		k.is(k.sendKeys(galgo.KeyHashLibrdkafka)+k.sendKeys(galgo.KeyHashKafka), "0")
	})
	t.Run("upgraded", func(t *testing.T) {
		k := keyedAt(t, kafkatest.StartOn(t, disk))
		k.Do("POST /v1/cluster/upgrade", "").Want(http.StatusNoContent)
		k.awaitProblem("queue_keys_misplaced", true)
		k.is(k.sendKeys(galgo.KeyHashLibrdkafka), "0") // Keys that agree with no hash settle none.
		k.finish(3 * keyedKeys)
		k.awaitProblem("queue_keys_misplaced", false)
	})
}

func TestOwnPartitionerIsDeclared(t *testing.T) {
	t.Parallel()
	k := newKeyedTopic(t).ordered()
	own := func() (err error) {
		for i := range keyedKeys {
			err = errors.Join(err, k.producer.ProduceSync(t.Context(), &kgo.Record{Key: nthKey(i), Partition: int32(i % keyedPartitions)}).FirstErr())
		}
		return err
	}
	k.is(errors.Is(own(), kerr.InvalidRecord), "true")
	k.ok(k.setHash(galgo.KeyHashCustom))
	k.ok(own())

	err := client.NewWriter(k.own, client.WriterConfig{Topic: "t"}).Write(t.Context(), galgo.Record{Key: nthKey(1), Value: []byte("1")})
	k.refuses(err, galgo.CodeKeyMisplaced)
	_, err = k.own.SendMessages(t.Context(), kafkaStream, topicT, galgo.ByKey(nthKey(1)), []galgo.Message{{Payload: []byte("1")}})
	k.refuses(err, galgo.CodeKeyMisplaced)
	k.Do("POST /v1/topics/t/payloads?key=key-1", "1").Want(http.StatusBadRequest, "name the partition")
	k.Do("POST /streams/kafka/topics/t/messages", byMessagesKey(nthKey(1))).Want(http.StatusBadRequest, "name the partition")
	k.Do("POST /v1/topics/t/messages?partition=1", `{"messages":[{"key":"key-1","text":"1"}]}`).Want(http.StatusOK)
	k.stored()
}

func TestKeysDoNotMoveUnderUnfinishedJobs(t *testing.T) {
	t.Parallel()
	k, ctx := newKeyedTopic(t).ordered(), t.Context()
	k.is(k.sendKeys(galgo.KeyHashKafka), "0")
	k.answers(growthOf("t", 4), "POLICY_VIOLATION")
	k.Do("POST /v1/topics/t/partitions", `{"count":1}`).Want(http.StatusConflict, "stop the producers")
	k.Do("POST /streams/kafka/topics/t/partitions", `{"partitions_count":1}`).Want(http.StatusConflict)
	k.Do("DELETE /streams/kafka/topics/t/partitions?partitions_count=1", "").Want(http.StatusConflict)
	k.refuses(k.own.CreatePartitions(ctx, kafkaStream, topicT, 1), galgo.CodeJobsUnfinished)
	k.refuses(k.own.DeletePartitions(ctx, kafkaStream, topicT, 1), galgo.CodeJobsUnfinished)
	k.refuses(k.setHash(galgo.KeyHashLibrdkafka), galgo.CodeJobsUnfinished)
	k.as("sender", 0, false)
	sender, err := client.Dial(ctx, k.Node.Node.Node.Addr().String(), client.WithPassword("sender", "password"))
	k.ok(err)
	defer sender.Close()
	k.refuses(sender.CreatePartitions(ctx, kafkaStream, topicT, 1), galgo.CodeUnauthorized)
	k.succeeds(replacementOf("t", "retention.ms=600000"))

	k.finish(keyedKeys)
	k.ok(k.setHash(galgo.KeyHashLibrdkafka))
	k.is(k.sendKeys(galgo.KeyHashLibrdkafka), "0") // The update overrules the finished keys.
	k.ok(k.setHash(galgo.KeyHashCustom))
	k.ok(k.setHash(galgo.KeyHashLibrdkafka)) // It moves no unfinished key.
	k.finish(keyedKeys)
	k.succeeds(growthOf("t", 4))
}

func TestNoSeekRunsJobsAgainWhoseKeysHaveMoved(t *testing.T) {
	t.Parallel()
	k, ctx := newKeyedTopic(t).ordered(), t.Context()
	replay := func() error {
		_, err := k.queue().Seek(ctx, client.QueueSeek{To: client.Beginning(), Force: true})
		return err
	}
	k.is(k.sendKeys(galgo.KeyHashKafka), "0")
	k.finish(keyedKeys)
	k.ok(replay())
	k.finish(keyedKeys)
	k.succeeds(growthOf("t", 4))

	k.refuses(replay(), galgo.CodeInvalidOffset)
	k.answers(shareSeekOf("work", "t", 0), "POLICY_VIOLATION")
	k.succeeds(growthOf("t", 5)) // No job has come back.
	_, err := k.queue().Seek(ctx, client.QueueSeek{To: client.End()})
	k.ok(err)
}

// bury sends more to the partition of a key than one step of a search reads.
func (k keyedTopic) bury(hash galgo.KeyHash, key []byte) {
	plain := keyedAt(k.t, k.Node, kgo.ProducerBatchCompression(kgo.NoCompression()))
	for range 40 {
		k.ok(plain.producer.ProduceSync(k.t.Context(), &kgo.Record{Key: key, Value: make([]byte, 500_000), Partition: int32(hash.Partition(key, keyedPartitions))}).FirstErr())
	}
}

func TestAnOrderedQueueTakesOnNoMisplacedBacklog(t *testing.T) {
	t.Parallel()
	k, ctx, key := newKeyedTopic(t), t.Context(), nthKey(0)
	create := func(name string, from client.Position) error {
		_, err := k.own.Queue("t", name).Create(ctx, from, client.QueueOptions{Ordered: new(true)})
		return err
	}
	k.is(k.sendKeys(galgo.KeyHashLibrdkafka), "0")
	k.bury(galgo.KeyHashLibrdkafka, key)
	k.ok(create("agreeing", client.Beginning()))
	k.ok(k.own.Queue("t", "agreeing").Delete(ctx, true))

	at := galgo.KeyHashLibrdkafka.Partition(key, keyedPartitions)
	for i := 0; ; i++ { // Only one message is misplaced, far into its partition.
		if galgo.KeyHashLibrdkafka.Partition(nthKey(i), keyedPartitions) != at {
			k.ok(k.producer.ProduceSync(ctx, &kgo.Record{Key: nthKey(i), Value: key, Partition: int32(at)}).FirstErr())
			break
		}
	}
	err := create("mixed", client.Beginning())
	k.refuses(err, galgo.CodeInvalidOffset)
	k.is(strings.Contains(fmt.Sprint(err), "--from at a time"), "true")
	k.ok(create("later", client.AtTime(time.Now())))
	k.ok(create("work", client.End()))
	_, err = k.queue().Seek(ctx, client.QueueSeek{To: client.Beginning()})
	k.refuses(err, galgo.CodeInvalidOffset)

	k.ok(k.setHash(galgo.KeyHashCustom))
	k.ok(create("declared", client.Beginning()))
}

func TestABacklogSettlesTheHashHoweverOldItsKeysAre(t *testing.T) {
	t.Parallel()
	for _, from := range []client.Position{client.Beginning(), client.End()} {
		k, ctx := newKeyedTopic(t), t.Context()
		k.is(k.sendKeys(galgo.KeyHashLibrdkafka), "0")
		for i := range 100 * keyedPartitions { // No sample has a key then.
			k.producer.Produce(ctx, &kgo.Record{Partition: int32(i % keyedPartitions)}, nil)
		}
		k.ok(k.producer.Flush(ctx))
		_, err := k.queue().Create(ctx, from, client.QueueOptions{Ordered: new(true)})
		k.ok(err)
		if from == client.End() {
			_, err = k.queue().Seek(ctx, client.QueueSeek{To: client.Beginning()})
			k.ok(err)
		}
		k.is(k.sendKeys(galgo.KeyHashKafka), differing(galgo.KeyHashKafka, galgo.KeyHashLibrdkafka))
	}
}

func TestASeekTakesOneHashForAllPartitions(t *testing.T) {
	t.Parallel()
	k, key := newKeyedTopic(t), 0
	for galgo.KeyHashKafka.Partition(nthKey(key), keyedPartitions) == galgo.KeyHashLibrdkafka.Partition(nthKey(key), keyedPartitions) {
		key++
	}
	k.ok(errors.Join(k.sendKey(galgo.KeyHashKafka, nthKey(key)), k.sendKey(galgo.KeyHashLibrdkafka, nthKey(key))))
	_, err := k.queue().Create(t.Context(), client.End(), client.QueueOptions{Ordered: new(true)})
	k.ok(err)
	_, err = k.queue().Seek(t.Context(), client.QueueSeek{To: client.Beginning()})
	k.refuses(err, galgo.CodeInvalidOffset)
}

func TestABacklogThatMayHideItsKeysRunsOneJobAtATime(t *testing.T) {
	t.Parallel()
	k, ctx := newKeyedTopic(t), t.Context()
	hidden := galgo.Message{ID: sdkID, Timestamp: 1, Payload: []byte("1")}
	k.ok(k.sdk("t").send(0, hidden, hidden))
	k.ok(k.producer.ProduceSync(ctx, &kgo.Record{Value: []byte("1"), Partition: 1}, &kgo.Record{Value: []byte("2"), Partition: 1}).FirstErr())
	_, err := k.own.SendMessages(ctx, kafkaStream, topicT, galgo.ToPartition(2), []galgo.Message{{Payload: []byte("1")}, {Payload: []byte("2")}})
	k.ok(err)
	k.ordered()
	var running [keyedPartitions]int
	k.until("the jobs that may run do", func() bool {
		got, err := k.queue().Receive(ctx, client.ReceiveOptions{Max: 10})
		k.ok(err)
		for _, job := range got {
			running[job.Partition]++
		}
		return running[0] > 0 && running[1] == 2 && running[2] == 2
	})
	k.is(running[0], "1")
}

func TestAReaderCannotRestrictTheProducersOfATopic(t *testing.T) {
	t.Parallel()
	k, ctx := newKeyedTopic(t), t.Context()
	k.as("reader", 0, true)
	reader, err := client.Dial(ctx, k.Node.Node.Node.Addr().String(), client.WithPassword("reader", "password"))
	k.ok(err)
	defer reader.Close()
	create := func() error {
		_, err := reader.Queue("t", "mine").Create(ctx, client.End(), client.QueueOptions{Ordered: new(true)})
		return err
	}
	k.refuses(create(), galgo.CodeUnauthorized)
	k.is(k.sendKeys(galgo.KeyHashKafka)+k.sendKeys(galgo.KeyHashLibrdkafka), "0")
	_, err = k.queue().Create(ctx, client.End(), client.QueueOptions{Ordered: new(true)})
	k.ok(err)
	k.refuses(create(), galgo.CodeUnauthorized) // It could outlast the first.
}

func TestDeletedQueueEndsTheCheckOfKeys(t *testing.T) {
	t.Parallel()
	k := newKeyedTopic(t).ordered()
	k.is(k.sendKeys(galgo.KeyHashKafka), "0")
	k.ok(k.queue().Delete(t.Context(), true))
	k.ok(k.own.PurgeTopic(t.Context(), kafkaStream, topicT))
	k.is(k.sendKeys(galgo.KeyHashLibrdkafka), "0")
	k.is(k.ordered().sendKeys(galgo.KeyHashLibrdkafka), "0")
}

func TestKeysKeepTheirSchemaUnderUnfinishedJobs(t *testing.T) {
	t.Parallel()
	k := newKeyedTopic(t).ordered()
	register := func(fields string) error {
		_, err := k.own.Admin().Schemas().Register(t.Context(), client.SchemaProposal{Subject: "t-key", Type: "AVRO", Text: `{"type":"record","name":"K","fields":[` + fields + `]}`})
		return err
	}
	const field = `{"name":"a","type":"int","default":0}`
	k.is(k.sendKeys(galgo.KeyHashKafka), "0")
	k.ok(errors.Join(register(""), register("")))
	k.is(strings.Contains(fmt.Sprint(register(field)), "unfinished jobs"), "true")
	k.finish(keyedKeys)
	k.ok(register(field))
	k.awaitProblem("queue_key_schemas", true)
}
