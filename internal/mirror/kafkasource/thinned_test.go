package kafkasource_test

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"galgo/client"
	"galgo/internal/config"
	"galgo/internal/mirror/kafkasource"
	"galgo/internal/mirror/source"
	"galgo/internal/protocol/kafka/kafkatest"
	"galgo/internal/protocol/kafka/records"
	"galgo/internal/testutil/testenv"
)

// pinnedSource has the topic orders, whose first message is a dead letter, and a mirror of it on another node.
type pinnedSource struct {
	t        *testing.T
	from, to *kafkatest.Node
	producer *kgo.Client
	queue    client.Queue
	admin    client.Admin // of the mirror
	here     *kadm.Client
	reader   source.Cluster
	orders   source.Partition
	sent     uint64
}

func newPinnedSource(t *testing.T, policy string) *pinnedSource {
	often := func(c *config.Config) { c.DataMaintenance.Messages.Interval = 100 * time.Millisecond }
	s := &pinnedSource{t: t, from: kafkatest.Start(t, often), to: kafkatest.Start(t, often)}
	s.orders = source.Partition{Topic: "orders", TopicID: s.from.Topic("orders", 1, "cleanup.policy="+policy, "segment.bytes=1048576")}
	s.producer, s.queue, s.admin = s.from.Kafka(kgo.ProducerBatchCompression(kgo.NoCompression())), s.from.Client().Queue("orders", "workers"), s.to.Client().Admin()
	reader, err := kafkasource.Open(source.Config{Brokers: []string{s.from.Addr}})
	s.check(reader, err)
	t.Cleanup(reader.Close)
	s.reader, s.here = reader, kadm.NewClient(s.to.Kafka())
	s.check(s.queue.Create(t.Context(), client.Beginning(), client.QueueOptions{}))
	s.send(client.AckReject)
	s.check(s.admin.CreateMirror(t.Context(), client.MirrorRequest{Name: "m", MirrorSettings: client.MirrorSettings{Brokers: []string{s.from.Addr}}}))
	return s
}

func (s *pinnedSource) check(_ any, err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *pinnedSource) await(what string, done func() bool) {
	s.t.Helper()
	for end := time.Now().Add(30 * time.Second); !done(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			s.t.Fatal("timeout in the wait for", what)
		}
	}
}

// send adds a message with a key of its own, which the queue receives and acknowledges. Eight fill a segment.
func (s *pinnedSource) send(action client.AckAction) {
	s.t.Helper()
	ctx, value := s.t.Context(), testenv.Noise(128<<10)
	s.check(s.producer.ProduceSync(ctx, &kgo.Record{Topic: "orders", Key: fmt.Append(nil, s.sent), Value: value}).First())
	got, err := s.queue.Receive(ctx, client.ReceiveOptions{Wait: 30 * time.Second})
	if s.check(got, err); len(got) != 1 {
		s.t.Fatalf("the queue delivers %d messages after offset %d was sent", len(got), s.sent)
	}
	s.check(nil, s.queue.Acknowledge(ctx, client.AckAll(got, action)))
	s.sent++
}

func (s *pinnedSource) retainFor(ms string) {
	s.t.Helper()
	altered, err := kadm.NewClient(s.producer).AlterTopicConfigs(s.t.Context(), []kadm.AlterConfig{{Name: "retention.ms", Value: &ms}}, "orders")
	s.check(altered, err)
	s.check(nil, altered[0].Err)
}

// isThinned reports whether the source has only its dead letter and its newest message.
func (s *pinnedSource) isThinned() bool { return s.second() == s.sent-1 }

// fetchSecond reads the source from offset 1.
func (s *pinnedSource) fetchSecond() source.Fetched {
	s.t.Helper()
	at := source.Position{Partition: s.orders, LeaderEpoch: -1, Offset: 1, Epoch: source.NoEpoch}
	got, err := s.reader.Fetch(s.t.Context(), source.FetchRequest{Positions: []source.Position{at}, Bytes: 1 << 20, PartitionBytes: 1 << 20})
	if s.check(got, err); got[0].Err != nil || got[0].First != 0 {
		s.t.Fatalf("the source begins at offset %d: %v", got[0].First, got[0].Err)
	}
	return got[0]
}

// second returns the offset of the record after the dead letter, or 0.
func (s *pinnedSource) second() uint64 {
	s.t.Helper()
	got := s.fetchSecond()
	var r records.Reader
	r.Reset(got.Records, got.Aborted, 1, 64<<20)
	next, err := r.Next()
	if s.check(next, err); next == nil {
		return 0
	}
	return next.Offset
}

func (s *pinnedSource) verify() (equal uint64, differences []string) {
	s.t.Helper()
	for step, more := (client.VerifyMirrorRequest{MirrorTopics: client.MirrorTopics{Name: "m"}}), true; more; more = step.Cursor != "" {
		v, err := s.admin.VerifyMirror(s.t.Context(), step)
		s.check(v, err)
		equal, differences, step.Cursor = equal+v.Records, append(differences, v.Differences...), v.Cursor
	}
	return equal, differences
}

// copied returns the end of the copy, or 0 if its topic does not exist yet.
func (s *pinnedSource) copied() uint64 {
	ends, _ := s.here.ListEndOffsets(s.t.Context(), "orders")
	end, _ := ends.Lookup("orders", 0)
	return uint64(max(end.Offset, 0))
}

// offsetsHere returns those of the records in the copy. A poll would leave out those that only the queue keeps.
func (s *pinnedSource) offsetsHere() (offsets []uint64) {
	for offset := range s.sent {
		if s.to.Do(fmt.Sprint("GET /v1/streams/kafka/topics/orders/partitions/0/messages/", offset), "").Status == http.StatusOK {
			offsets = append(offsets, offset)
		}
	}
	return offsets
}

func (s *pinnedSource) awaitCopy() {
	s.t.Helper()
	s.await("the copy", func() bool { return s.copied() == s.sent })
}

// thin lets retention release all that was sent, and nothing that is sent later. The last segment must have several messages.
func (s *pinnedSource) thin() {
	s.t.Helper()
	s.retainFor("1")
	s.await("the thinning", func() bool { return s.fetchSecond().Thinned == s.sent && s.second() > 1 })
	s.retainFor("86400000")
}

func TestVerifyExcusesWhatTheSourceHasThinned(t *testing.T) {
	testenv.Long(t)
	for _, policy := range []string{"delete", "compact,delete"} {
		t.Run(policy, func(t *testing.T) {
			t.Parallel()
			s := newPinnedSource(t, policy)
			for range 31 {
				s.send(client.AckAccept)
			}
			s.awaitCopy()
			if equal, differences := s.verify(); equal != s.sent || len(differences) > 0 {
				t.Fatalf("before the thinning %d of %d records are equal: %q", equal, s.sent, differences)
			}
			s.retainFor("1") // Only now, so that retention cannot overtake the copy.
			s.await("the thinning", s.isThinned)
			if policy == "delete" {
				s.await("the thinning of the copy", func() bool { return slices.Equal(s.offsetsHere(), []uint64{0, s.sent - 1}) })
			}
			if equal, differences := s.verify(); equal != 2 || len(differences) > 0 {
				t.Errorf("%d records are equal, want the dead letter and the newest: %q", equal, differences)
			}
		})
	}
}

func (s *pinnedSource) pause(paused bool) {
	s.t.Helper()
	settings := client.MirrorSettings{Brokers: []string{s.from.Addr}, Paused: paused}
	s.check(s.admin.UpdateMirror(s.t.Context(), client.MirrorRequest{Name: "m", MirrorSettings: settings}))
}

// stops returns the reasons of the stops that are in force.
func (s *pinnedSource) stops() (reasons string) {
	s.t.Helper()
	m, err := s.admin.Mirror(s.t.Context(), "m")
	s.check(m, err)
	for _, topic := range m.Topics {
		for _, stop := range topic.Stops {
			if !stop.Accepted {
				reasons += stop.Reason
			}
		}
	}
	return reasons
}

func TestThinningThatOvertakesACopyStopsIt(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	s := newPinnedSource(t, "delete")
	s.awaitCopy()
	s.pause(true)
	for s.sent < s.copied()+24 || s.sent%8 != 0 { // The pause takes effect a little later.
		s.send(client.AckAccept)
	}
	s.thin()
	s.pause(false)
	s.await("the stop", func() bool { return s.stops() == "expired" })
	for range 12 { // The source goes on while the administrator decides.
		s.send(client.AckAccept)
	}
	s.thin()
	s.check(s.admin.AcceptMirrorLoss(t.Context(), client.MirrorTopics{Name: "m"}))
	s.awaitCopy()
	s.wantSameStart()
}

// wantSameStart fails if a reader of the copy would pass the thinned offsets without a report.
func (s *pinnedSource) wantSameStart() {
	s.t.Helper()
	starts, err := s.here.ListStartOffsets(s.t.Context(), "orders")
	s.check(starts, err)
	start, _ := starts.Lookup("orders", 0)
	if uint64(start.Offset) != s.sent {
		s.t.Errorf("readers of the copy begin at offset %d, and those of the source at %d", start.Offset, s.sent)
	}
}

func TestACopyThatBeginsAfterTheThinningLosesNothing(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	s := newPinnedSource(t, "delete")
	for i := range 31 {
		s.send([]client.AckAction{client.AckAccept, client.AckAccept, client.AckReject}[i%3])
	}
	s.thin()
	s.check(nil, s.admin.DeleteMirror(t.Context(), client.MirrorDeletion{Name: "m", WithTopics: true}))
	s.check(s.admin.CreateMirror(t.Context(), client.MirrorRequest{Name: "m", MirrorSettings: client.MirrorSettings{Brokers: []string{s.from.Addr}}}))
	s.awaitCopy()
	here := s.offsetsHere()
	if !slices.Contains(here, 0) || !slices.Contains(here, 3) {
		t.Errorf("the copy has the offsets %v, and lacks dead letters", here)
	}
	s.wantSameStart()
}
