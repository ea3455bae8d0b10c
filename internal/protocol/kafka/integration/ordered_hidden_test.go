package integration

import (
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"galgo"
	"galgo/client"
	"galgo/internal/config"
	"galgo/internal/message/batch"
	"galgo/internal/message/record"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/protocol/kafka/kafkatest"
	"galgo/internal/storage/disk/memdisk"
)

// sdkID is an id that neither galgo nor a Kafka client has made.
var sdkID = galgo.MessageID{1, 2, 3, 4, 5, 6, 7, 8}

// sdk is a connection to a topic that behaves like one of Iggy's SDKs.
type sdk struct {
	keyedTopic
	conn   net.Conn
	header wire.RequestHeader
	topic  string
}

func (k keyedTopic) sdk(topic string) *sdk {
	conn, err := net.Dial("tcp", k.Node.Node.Node.Addr().String())
	k.ok(err)
	k.t.Cleanup(func() { conn.Close() })
	s := &sdk{keyedTopic: k, conn: conn, topic: topic}
	rand.Read(s.header.Client[:])
	reply, err := s.call(wire.OperationRegister, wire.RegisterRequest{
		Client: wire.ClientVersion{Protocol: wire.VersionCurrent, SDKName: "test", SDKVersion: "1"}, Password: &wire.PasswordLogin{Username: "iggy", Password: "iggy"},
	}.Append(nil))
	k.ok(err)
	_, reply, err = schema.SplitResult(reply)
	k.ok(err)
	registered, err := wire.DecodeRegisterReply(reply)
	k.ok(err)
	s.header.Session = registered.Session
	return s
}

func (s *sdk) call(op wire.Operation, body []byte) ([]byte, error) {
	s.header.Operation = op
	_, err := s.conn.Write(s.header.AppendFrame(nil, body))
	s.ok(err)
	s.header.Request++
	head := make([]byte, wire.HeaderSize)
	_, err = io.ReadFull(s.conn, head)
	s.ok(err)
	reply, err := wire.DecodeReplyHeader(head)
	s.ok(err)
	body = make([]byte, reply.Size-wire.HeaderSize)
	_, err = io.ReadFull(s.conn, body)
	s.ok(err)
	if reply.Status != 0 {
		return nil, &galgo.Error{Code: galgo.Code(reply.Status)}
	}
	return body, nil
}

func (s *sdk) send(partition uint32, messages ...galgo.Message) error {
	records, err := batch.Append(nil, messages)
	s.ok(err)
	_, err = s.call(wire.OperationSendMessages, wire.SendMessagesRequest{
		Stream: kafkaStream, Topic: galgo.NamedID(s.topic), Partitioning: galgo.ToPartition(partition), MessagesCount: uint32(len(messages)), Batch: records,
	}.Append(nil))
	return err
}

// hideKeysIn stores a job for each key, which is only its value.
func (s *sdk) hideKeysIn(partitions uint32) {
	for i := range keyedKeys {
		s.ok(s.send(galgo.KeyPartition(nthKey(i), partitions), galgo.Message{ID: sdkID, Timestamp: 1, Payload: nthKey(i)}))
	}
}

func (k keyedTopic) hideKeys() { k.sdk("t").hideKeysIn(keyedPartitions) }

func TestNoJobOvertakesABacklogWithHiddenKeys(t *testing.T) {
	t.Parallel()
	for _, from := range []client.Position{client.Beginning(), client.End()} {
		k, ctx := newKeyedTopic(t), t.Context()
		k.hideKeys()
		_, err := k.queue().Create(ctx, from, client.QueueOptions{Ordered: new(true)})
		k.ok(err)
		if from == client.End() {
			_, err = k.queue().Seek(ctx, client.QueueSeek{To: client.Beginning()})
			k.ok(err)
		}
		k.is(k.sendKeys(galgo.KeyHashKafka), differing(galgo.KeyHashKafka, galgo.KeyHashIggy))
		k.is(k.sendKeys(galgo.KeyHashIggy), "0")
		k.refuses(k.setHash(galgo.KeyHashKafka), galgo.CodeJobsUnfinished)

		left, done := len(k.stored()), map[string]bool{}
		k.until("all jobs are done", func() bool {
			got, err := k.queue().Receive(ctx, client.ReceiveOptions{Max: left})
			k.ok(err)
			for _, job := range got {
				if job.Key != nil && !done[string(job.Key)] {
					t.Errorf("%s overtakes its job with the hidden key", job.Key)
				}
			}
			for _, job := range got {
				done[string(job.Value)] = true
			}
			k.ok(k.queue().Acknowledge(ctx, client.AckAll(got, client.AckAccept)))
			left -= len(got)
			return left == 0
		})
		k.ok(k.setHash(galgo.KeyHashKafka))
		k.is(k.sendKeys(galgo.KeyHashKafka), "0")
	}
}

func TestNoJobOvertakesHiddenKeysFromBeforeTheUpgrade(t *testing.T) {
	t.Parallel()
	for _, hash := range []string{"iggy", "kafka"} { // The upgrade notes hidden keys in the first, and the next send in the other.
		t.Run(hash, func(t *testing.T) {
			t.Parallel()
			disk, running := memdisk.New(memdisk.Options{}), []client.Delivery(nil)
			receive := func(k keyedTopic, most int) []client.Delivery {
				got, err := k.queue().Receive(k.t.Context(), client.ReceiveOptions{Max: most, Lease: time.Hour})
				k.ok(err)
				return got
			}
			send := func(k keyedTopic, value string) {
				k.ok(k.sdk("t").send(0, galgo.Message{ID: sdkID, Timestamp: 1, Payload: []byte(value)}))
			}
			t.Run("before", func(t *testing.T) {
				k := keyedAt(t, withTopic(kafkatest.StartOn(t, disk, func(c *config.Config) { c.Cluster.LevelMax = int(schema.Level6) }), keyedPartitions))
				parsed, _ := galgo.ParseKeyHash(hash)
				k.ok(k.setHash(parsed))
				send(k.ordered(), "old")
				k.until("the old job runs", func() bool { running = receive(k, 1); return len(running) == 1 })
			})
			t.Run("upgraded", func(t *testing.T) {
				k := keyedAt(t, kafkatest.StartOn(t, disk))
				k.Do("POST /v1/cluster/upgrade", "").Want(http.StatusNoContent)
				send(k, "new")
				k.ok(k.sdk("t").send(1, galgo.Message{ID: sdkID, Timestamp: 1, Payload: []byte("elsewhere")}))
				var got []client.Delivery
				k.until("the job of the other partition runs", func() bool { got = append(got, receive(k, 9)...); return len(got) > 0 })
				got = append(got, receive(k, 9)...)
				if len(got) != 1 || got[0].Partition != 1 {
					t.Fatalf("%d jobs run beside the old one, the first in partition %d", len(got), got[0].Partition)
				}
				k.ok(k.queue().Acknowledge(t.Context(), client.AckAll(running, client.AckAccept)))
				k.finish(1)
			})
		})
	}
}

func TestAnOrderedQueueTakesOnNoHiddenKeysBesideThoseOfAnotherHash(t *testing.T) {
	t.Parallel()
	k := newKeyedTopic(t)
	k.is(k.sendKeys(galgo.KeyHashKafka), "0")
	_, err := k.own.SendMessages(t.Context(), kafkaStream, topicT, galgo.ByKey(nthKey(0)), []galgo.Message{{ID: sdkID, Payload: []byte("1")}})
	k.ok(err)
	k.hideKeys()
	_, err = k.queue().Create(t.Context(), client.Beginning(), client.QueueOptions{Ordered: new(true)})
	k.refuses(err, galgo.CodeInvalidOffset)
	k.is(strings.Contains(fmt.Sprint(err), "Iggy's SDKs"), "true")
}

// refusesHiddenKeysUpToATime expects that a new ordered queue and a seek refuse the jobs of a topic, and name a time that serves.
func (k keyedTopic) refusesHiddenKeysUpToATime() {
	ctx, ordered := k.t.Context(), client.QueueOptions{Ordered: new(true)}
	_, err := k.queue().Create(ctx, client.Beginning(), ordered)
	k.refuses(err, galgo.CodeInvalidOffset)
	from, err := time.Parse(time.RFC3339, regexp.MustCompile(`\d{4}-\S+Z`).FindString(fmt.Sprint(err)))
	k.ok(err)
	k.ok(k.sdk("t").send(0, galgo.Message{ID: sdkID, Timestamp: 1, Payload: []byte("later")}))
	_, err = k.queue().Create(ctx, client.AtTime(from), ordered)
	k.ok(err)
	k.finish(1)
	_, err = k.queue().Seek(ctx, client.QueueSeek{To: client.Beginning()})
	k.refuses(err, galgo.CodeInvalidOffset)
}

func TestAnOrderedQueueTakesOnNoHiddenKeysFromBeforeAResize(t *testing.T) {
	t.Parallel()
	for name, resize := range map[string]func(keyedTopic){
		"iggy adds":  func(k keyedTopic) { k.ok(k.own.CreatePartitions(k.t.Context(), kafkaStream, topicT, 1)) },
		"kafka adds": func(k keyedTopic) { k.succeeds(growthOf("t", keyedPartitions+1)) },
		"deletes":    func(k keyedTopic) { k.ok(k.own.DeletePartitions(k.t.Context(), kafkaStream, topicT, 1)) },
	} {
		t.Run(name, func(t *testing.T) {
			k := newKeyedTopic(t)
			k.hideKeys()
			resize(k)
			k.refusesHiddenKeysUpToATime()
		})
	}
	t.Run("before the upgrade", func(t *testing.T) {
		disk := memdisk.New(memdisk.Options{})
		t.Run("before", func(t *testing.T) {
			k := keyedAt(t, withTopic(kafkatest.StartOn(t, disk, func(c *config.Config) { c.Cluster.LevelMax = int(schema.Level6) }), keyedPartitions))
			k.ok(k.setHash(galgo.KeyHashIggy))
			k.hideKeys()
			k.ok(k.own.CreatePartitions(t.Context(), kafkaStream, topicT, 1))
		})
		k := keyedAt(t, kafkatest.StartOn(t, disk))
		k.Do("POST /v1/cluster/upgrade", "").Want(http.StatusNoContent)
		k.refusesHiddenKeysUpToATime()
	})
}

func TestHiddenKeysStayInPlaceIfTheNewNumberOfPartitionsDividesTheOld(t *testing.T) {
	t.Parallel()
	for _, left := range []uint32{1, 2} {
		k := keyedAt(t, withTopic(kafkatest.Start(t), 4))
		k.sdk("t").hideKeysIn(4)
		k.ok(k.own.DeletePartitions(t.Context(), kafkaStream, topicT, 4-left))
		k.ordered()
	}
}

func TestJobsWithoutKeysHoldUpNoSenderThatShowsItsKeys(t *testing.T) {
	t.Parallel()
	write := func(k keyedTopic, r galgo.Record) {
		k.ok(client.NewWriter(k.own, client.WriterConfig{Topic: "t"}).Write(k.t.Context(), r))
	}
	for name, send := range map[string]func(keyedTopic){
		"kafka": func(k keyedTopic) {
			k.ok(k.producer.ProduceSync(k.t.Context(), &kgo.Record{Value: []byte("1")}).FirstErr())
		},
		"http":   func(k keyedTopic) { k.Do("POST /v1/topics/t/payloads", "1").Want(http.StatusOK) },
		"writer": func(k keyedTopic) { write(k, galgo.Record{Value: []byte("1")}) },
		"own id": func(k keyedTopic) { write(k, galgo.Record{ID: sdkID, Value: []byte("1")}) },
		"after an SDK that shows its key": func(k keyedTopic) {
			shown := record.WithKey([]galgo.Message{{ID: sdkID, Timestamp: 1, Payload: []byte("1")}}, nthKey(0))
			k.ok(k.sdk("t").send(galgo.KeyHashKafka.Partition(nthKey(0), keyedPartitions), shown...))
			write(k, galgo.Record{ID: sdkID, Value: []byte("1")})
		},
	} {
		t.Run(name, func(t *testing.T) {
			k := newKeyedTopic(t)
			send(k)
			k.is(k.ordered().sendKeys(galgo.KeyHashKafka), "0")
			running := 0
			k.until("a job of each key runs beside the one without", func() bool {
				got, err := k.queue().Receive(t.Context(), client.ReceiveOptions{Max: 100})
				k.ok(err)
				running += len(got)
				return running == keyedKeys+1
			})
		})
	}
}

func TestARefusedSendOfAnSDKLeavesNoTrace(t *testing.T) {
	t.Parallel()
	k, ctx := newKeyedTopic(t), t.Context()
	k.is(k.sendKeys(galgo.KeyHashKafka), "0")
	k.ok(client.NewWriter(k.own, client.WriterConfig{Topic: "t"}).Write(ctx, galgo.Record{ID: sdkID, Value: []byte("1")}))
	_, err := k.queue().Create(ctx, client.End(), client.QueueOptions{Ordered: new(true)})
	k.ok(err)
	k.refuses(k.sdk("t").send(0, galgo.Message{ID: sdkID, Timestamp: 1, Payload: []byte("1")}), galgo.CodeKeyMisplaced)
	_, err = k.queue().Seek(ctx, client.QueueSeek{To: client.Beginning()})
	k.ok(err)
}

func TestASendByKeyStoresItsKeyForAnOrderedQueue(t *testing.T) {
	t.Parallel()
	k := newKeyedTopic(t).ordered()
	_, err := k.own.SendMessages(t.Context(), kafkaStream, topicT, galgo.ByKey(nthKey(0)), []galgo.Message{{Payload: []byte("1")}})
	k.ok(err)
	k.is(string(k.stored()[0].Key), string(nthKey(0)))
}

// takenOver returns the topic at a standby that has copied it, and has been promoted. Each change is made while the copy is complete.
func (k keyedTopic) takenOver(changes ...func()) keyedTopic {
	copied := k.standby(changes...)
	k.until("the standby has taken over", func() bool {
		p, err := copied.own.Admin().PromoteMirror(k.t.Context(), client.PromoteRequest{MirrorTopics: client.MirrorTopics{Name: "m"}, Lost: true})
		k.ok(err)
		return p.Done
	})
	return copied
}

func (k keyedTopic) standby(changes ...func()) keyedTopic {
	t, ctx := k.t, k.t.Context()
	copied := keyedAt(t, kafkatest.Start(t))
	standby := copied.own
	_, err := standby.Admin().CreateMirror(ctx, client.MirrorRequest{
		Name: "m", Credentials: &client.MirrorCredentials{Username: "iggy", Password: "iggy"},
		MirrorSettings: client.MirrorSettings{Brokers: []string{k.Node.Addr}, Security: client.MirrorSecurity{Mechanism: "PLAIN"}},
	})
	k.ok(err)
	awaitCopy := func() {
		begun := time.Now()
		k.until("the copy is complete", func() bool {
			m, err := standby.Admin().Mirror(ctx, "m")
			k.ok(err)
			return m.CompleteAt.After(begun) && m.ConsistentAt.After(begun)
		})
	}
	awaitCopy()
	for _, change := range changes {
		change()
		awaitCopy()
	}
	return copied
}

func TestAStandbyKeepsTheOrderOfHiddenKeys(t *testing.T) {
	t.Parallel()
	t.Run("a queue of the source", func(t *testing.T) {
		k := newKeyedTopic(t)
		_, err := k.queue().Create(t.Context(), client.Beginning(), client.QueueOptions{Ordered: new(true)})
		k.ok(err)
		k.hideKeys()
		k.takenOver().runsOneJobInEachPartition()
	})
	t.Run("a queue after the takeover", func(t *testing.T) {
		k := newKeyedTopic(t)
		copied := k.takenOver(k.hideKeys)
		_, err := copied.queue().Create(t.Context(), client.Beginning(), client.QueueOptions{Ordered: new(true)})
		k.ok(err)
		copied.runsOneJobInEachPartition()
	})
	t.Run("records beyond the point", func(t *testing.T) {
		k := newKeyedTopic(t)
		copied := k.standby()
		k.hideKeys()
		k.until("a record is copied", func() bool {
			topic, err := copied.own.Topic(t.Context(), kafkaStream, topicT)
			k.ok(err)
			return topic.MessagesCount > 0
		})
		noted, _, err := copied.own.Admin().HiddenKeys(t.Context(), kafkaStream, topicT)
		k.ok(err)
		k.is(fmt.Sprint(noted), "true")
	})
	t.Run("a resize at the source", func(t *testing.T) {
		k := newKeyedTopic(t)
		k.takenOver(k.hideKeys, func() { k.succeeds(growthOf("t", keyedPartitions+1)) }).refusesHiddenKeysUpToATime()
	})
}

func (k keyedTopic) runsOneJobInEachPartition() {
	t, ctx := k.t, k.t.Context()
	running := map[uint32]int{}
	k.until("a job of each partition runs", func() bool {
		got, err := k.queue().Receive(ctx, client.ReceiveOptions{Max: keyedKeys, Lease: time.Hour})
		k.ok(err)
		for _, job := range got {
			running[job.Partition]++
		}
		return len(running) == keyedPartitions
	})
	for partition, count := range running {
		if count != 1 {
			t.Errorf("%d jobs of partition %d run at once, although they may have the same key", count, partition)
		}
	}
}
