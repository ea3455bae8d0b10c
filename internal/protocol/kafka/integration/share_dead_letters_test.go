package integration

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/client"
	"galgo/internal/protocol/kafka/kafkatest"
)

// loggingTo gives a node another place for its warnings.
type loggingTo struct {
	testing.TB
	log io.Writer
}

func (l loggingTo) Output() io.Writer { return l.log }

func TestDeletedDeadLettersAreLogged(t *testing.T) {
	t.Parallel()
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = log.Close() })
	c := newCrew(t, kafkatest.Start(loggingTo{t, log}))
	for name, deletion := range map[string]kmsg.Request{"a": shareDeletionOf("a", crewTopic), "b": &kmsg.DeleteGroupsRequest{Groups: []string{"b"}}} {
		q := c.own.Queue(crewTopic, name)
		got, err := q.Receive(t.Context(), client.ReceiveOptions{Max: 3, Wait: time.Minute})
		c.ok(err)
		c.ok(q.Acknowledge(t.Context(), client.AckAll(got, client.AckReject)))
		c.succeeds(deletion)
		if text, _ := os.ReadFile(log.Name()); !strings.Contains(string(text), "topic=orders queue="+name+" dead_letters=3") {
			t.Errorf("no warning about %s in:\n%s", name, text)
		}
	}
}

func TestARecordIsDelayedByAHeaderInAnyCase(t *testing.T) {
	t.Parallel()
	n := kafkatest.Start(t)
	n.Topic("jobs", 1)
	c, value := crewAt(t, n), make([]byte, 4096)
	later := &kgo.Record{Topic: "jobs", Value: value, Headers: []kgo.RecordHeader{{Key: "Galgo-Deliver-At", Value: []byte("2999-01-31 09:00 UTC")}}}
	c.ok(n.Kafka(kgo.ProducerBatchCompression(kgo.NoCompression())).ProduceSync(t.Context(), later, &kgo.Record{Topic: "jobs", Value: value}).FirstErr())
	got, err := c.own.Queue("jobs", "q").Receive(t.Context(), client.ReceiveOptions{Wait: time.Minute})
	c.ok(err)
	c.is(got[0].Offset, "1")
}

func TestARejectedRecordExpiresWithItsTopic(t *testing.T) {
	w := startShareGroup(t).worker()
	w.takes("0-9#1", 100)
	w.succeeds(w.acknowledgementOf(acks(3, 3, reject)))
	describe := func() client.QueueInfo {
		info, err := w.own.Queue(crewTopic, "crew").Describe(t.Context())
		w.ok(err)
		return info
	}
	w.is([]any{describe().Settings.DeadLetterAgeMillis, describe().Counts.Dead}, "[0 1]")
	_, err := kadm.NewClient(w.Kafka()).AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "retention.ms", Value: new("1000")}, {Name: "keep.unread", Value: new("false")}}, crewTopic)
	w.ok(err)
	w.is(describe().Settings.DeadLetterAgeMillis, "1000")
	w.until("the dead letter is discarded", func() bool { return describe().Counts.Dead == 0 })
}

func TestShareConsumersGetTheOrderOfKeys(t *testing.T) {
	for _, codec := range []kgo.CompressionCodec{kgo.NoCompression(), kgo.ZstdCompression()} {
		t.Run("", func(t *testing.T) {
			c := startShareGroup(t)
			_, err := c.own.Queue(crewTopic, "crew").Create(t.Context(), client.End(), client.QueueOptions{Ordered: new(true)})
			c.ok(err)
			var records []*kgo.Record
			for _, key := range "abab" {
				records = append(records, &kgo.Record{Topic: crewTopic, Key: []byte{byte(key)}, Value: make([]byte, 4096)})
			}
			c.ok(c.Kafka(kgo.ProducerBatchCompression(codec), kgo.RecordPartitioner(kgo.ManualPartitioner())).ProduceSync(t.Context(), records...).FirstErr())
			w := c.worker()
			w.takes("10-11#1", 100)
			w.takes("13-13#1", 100, acks(11, 11, accept))
			w.takes("12-12#1", 100, acks(10, 10, accept))
		})
	}
}

func TestAReaderDestroysNoShareGroup(t *testing.T) {
	c := startShareGroup(t)
	_, err := c.own.Queue(crewTopic, "crew").Create(t.Context(), client.Beginning(), client.QueueOptions{})
	c.ok(err)
	reader := c.as("reader", 0, true)
	c.ok(c.own.UpdatePermissions(t.Context(), galgo.NamedID("reader"), &galgo.Permissions{Global: galgo.GlobalPermissions{ReadTopics: true, PollMessages: true}}))
	reader.succeeds(shareOffsetsOf("crew"))
	reader.fails(shareSeekOf("crew", crewTopic, 7), kerr.GroupAuthorizationFailed)
	reader.fails(shareDeletionOf("crew", crewTopic), kerr.GroupAuthorizationFailed)
	reader.fails(editOf(kmsg.ConfigResourceTypeGroupConfig, "crew", "share.delivery.count.limit=2"), kerr.GroupAuthorizationFailed)
	c.code(reader.delete("crew"), kerr.GroupAuthorizationFailed)
	reader.worker().takes("0-9#1", 100)
}

func TestAWorkerChoosesTheStartOfItsQueueAndThenSkipsNoJob(t *testing.T) {
	c := startShareGroup(t)
	mailer := c.with("mailer")
	_, err := c.own.Admin().GrantRole(t.Context(), "mailer", client.RoleGrant{Role: "worker", Topics: []string{crewTopic}, Groups: []string{"crew"}})
	c.ok(err)
	mailer.succeeds(shareSeekOf("crew", crewTopic, 3))
	mailer.fails(shareSeekOf("crew", crewTopic, 7), kerr.GroupAuthorizationFailed)
	w := mailer.worker()
	w.takes("3-9#1", 100)
	w.succeeds(w.acknowledgementOf(acks(3, 9, accept)))
	w.succeeds(&kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: "crew", MemberID: workerID, MemberEpoch: -1})
	mailer.fails(shareSeekOf("crew", crewTopic, 0), kerr.GroupAuthorizationFailed)
}
