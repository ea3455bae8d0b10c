//go:build linux

package test

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"galgo"
	"galgo/client"
	"galgo/internal/metadata/schema"
	"galgo/internal/testutil/subprocess"
)

// earlierRelease is the binary of an earlier release, which `make upgrade` builds; "" if there is none.
var earlierRelease = os.Getenv("TEST_EARLIER_RELEASE")

// A node serves at two levels: that of the previous release, and the newest.
const previousLevel, newestLevel = int(schema.LevelServed), int(schema.LevelKnown)

// statusOfLevel is what galgo cluster status says of a level.
func statusOfLevel(level int) string { return fmt.Sprint("level ", level, " of ", newestLevel) }

// release is a cluster, or a single server, with Kafka's protocol and small files.
type release struct {
	fleet
	t      *testing.T
	kafka  []string
	source *release // of its mirrors, from level 5 on
	root   string   // of the files of a golden
}

func newRelease(t *testing.T, size int) *release {
	r := &release{t: t, fleet: fleet{newServer(t, "GALGO_ROOT_USERNAME=iggy", "GALGO_ROOT_PASSWORD=iggy")}}
	if size > 1 {
		r.fleet = newFleet(t, size)
	}
	env := []string{"GALGO_SYSTEM_SHARDS=2", "GALGO_WAL_FILE_SIZE=1 MiB"}
	for i := range size {
		r.kafka = append(r.kafka, freeAddress(t))
		if _, port, _ := strings.Cut(r.kafka[i], ":"); size > 1 {
			env = append(env, subprocess.MemberSetting(i, "PORTS_KAFKA")+port)
		}
	}
	for i, s := range r.fleet {
		s.env = append(append(s.env, env...), "IGGY_KAFKA_ADDRESS="+r.kafka[i])
	}
	return r
}

func (r *release) check(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *release) kafkaAs(user, password string, options ...kgo.Opt) *kgo.Client {
	c, err := kgo.NewClient(append(options, kgo.SeedBrokers(r.kafka...), kgo.SASL(plain.Auth{User: user, Pass: password}.AsMechanism()))...)
	r.check(err)
	r.t.Cleanup(c.Close)
	return c
}

var directPayload = strings.Repeat("p", 300_000)

// fill stores one of each thing that level 2 has added, in a stream of this name.
func (r *release) fill(name string) {
	ctx, c, producer := r.t.Context(), r.dial(0), r.kafkaAs("iggy", "iggy")
	admin, stream := kadm.NewClient(producer), galgo.NamedID(name)
	_, err := admin.CreateTopic(ctx, 1, -1, map[string]*string{"retention.bytes": new("1073741824"), "cleanup.policy": new("delete")}, name+".records")
	r.check(err)
	for _, value := range []string{"trimmed", "one", "two"} {
		r.check(producer.ProduceSync(ctx, &kgo.Record{Topic: name + ".records", Key: []byte("key"), Value: []byte(value)}).FirstErr())
	}
	trimmed, err := admin.DeleteRecords(ctx, offsetIn(name+".records", 1))
	r.check(cmp.Or(err, trimmed.Error()))

	_, err = c.CreateTopic(ctx, stream, client.TopicSpec{Name: "bulk", Partitions: 1})
	r.check(err)
	send := func(payload string) {
		_, err := c.SendMessages(ctx, stream, galgo.NamedID("bulk"), galgo.ToPartition(0), []galgo.Message{{Payload: []byte(payload)}})
		r.check(err)
	}
	send("purged")
	r.check(c.PurgeTopic(ctx, stream, galgo.NamedID("bulk")))
	send(directPayload)
	send("small")

	// The user keeps a right on the id of a deleted topic.
	deleted, err := c.CreateTopic(ctx, stream, client.TopicSpec{Name: "deleted", Partitions: 1})
	r.check(err)
	made, err := c.Stream(ctx, stream)
	r.check(err)
	rights := []galgo.TopicPermissions{{TopicID: 0, PollMessages: true}, {TopicID: deleted.ID, PollMessages: true}}
	_, err = c.CreateUser(ctx, client.UserSpec{Name: name, Password: "secret", Permissions: &galgo.Permissions{Streams: []galgo.StreamPermissions{{StreamID: made.ID, Topics: rights}}}})
	r.check(err)
	r.check(c.DeleteTopic(ctx, stream, galgo.NamedID("deleted")))
	r.check(kadm.NewClient(r.kafkaAs(name, "secret")).CommitAllOffsets(ctx, name, offsetIn(name+".records", 2)))
	r.createInABundle(c, name+"-bundled")
}

func offsetIn(topic string, at int64) kadm.Offsets {
	return kadm.Offsets{topic: {0: {Topic: topic, At: at, LeaderEpoch: -1}}}
}

// createInABundle creates a stream with four topics, again and again until some of them were made by one op.
func (r *release) createInABundle(c *client.Client, name string) {
	for {
		_, err := c.CreateStream(r.t.Context(), name)
		r.check(err)
		var times [4]uint64
		var all sync.WaitGroup
		for i := range times {
			all.Go(func() {
				topic, err := c.CreateTopic(r.t.Context(), galgo.NamedID(name), client.TopicSpec{Name: fmt.Sprint("t", i), Partitions: 1})
				if err != nil {
					r.t.Error(err)
				}
				times[i] = topic.CreatedAt
			})
		}
		all.Wait()
		slices.Sort(times[:])
		if len(slices.Compact(times[:])) < len(times) {
			return
		}
		r.check(c.DeleteStream(r.t.Context(), galgo.NamedID(name)))
	}
}

// wantFilled checks what fill has stored.
func (r *release) wantFilled(name string) {
	r.t.Helper()
	ctx, c, topic := r.t.Context(), r.dial(0), name+".records"
	reader := r.kafkaAs(name, "secret", kgo.ConsumeTopics(topic))
	var got []string
	for len(got) < 2 {
		fetched := reader.PollFetches(ctx)
		r.check(fetched.Err())
		for _, record := range fetched.Records() {
			got = append(got, fmt.Sprintf("%d %s=%s", record.Offset, record.Key, record.Value))
		}
	}
	commits, err := kadm.NewClient(reader).FetchOffsets(ctx, name)
	r.check(err)
	r.check(kadm.NewClient(reader).CommitAllOffsets(ctx, name, offsetIn(topic, 2)))
	reader.Close()
	configs, err := kadm.NewClient(r.kafkaAs("iggy", "iggy")).DescribeTopicConfigs(ctx, topic)
	r.check(err)
	kept := configs[0].Configs[slices.IndexFunc(configs[0].Configs, func(c kadm.Config) bool { return c.Key == "retention.bytes" })]
	bundled, err := c.Topics(ctx, galgo.NamedID(name+"-bundled"))
	r.check(err)
	got = append(got, fmt.Sprintf("commit %d, retention.bytes %s, %d topics", commits[topic][0].At, kept.MaybeValue(), len(bundled)))
	bulk, err := c.Poll(ctx, client.PollRequest{
		Consumer: galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)}, Stream: galgo.NamedID(name), Topic: galgo.NamedID("bulk"), Strategy: galgo.FromFirst(), Count: 10,
	})
	r.check(err)
	for m := range bulk.Messages() {
		got = append(got, fmt.Sprintf("%d %s", m.Offset, m.Payload))
	}
	want := []string{"1 key=one", "2 key=two", "commit 2, retention.bytes 1073741824, 4 topics", "0 " + directPayload, "1 small"}
	if !slices.Equal(got, want) {
		r.t.Errorf("stream %s has %.50q, want %.50q", name, got, want)
	}
}

// awaitLevel waits until every node has it, and checks that the raise has removed the right on the deleted topic.
func (r *release) awaitLevel(level int, user string) {
	for i, s := range r.fleet {
		c := s.dial()
		until(r.t, fmt.Sprintf("node %d has level %d", i, level), func() bool { l, _ := c.Level(r.t.Context()); return l.Level == level })
		if u, err := c.User(r.t.Context(), galgo.NamedID(user)); err != nil || len(u.Permissions.Streams[0].Topics) != 1 {
			r.t.Errorf("node %d: user %s has %+v, %v; want a right on one topic", i, user, u.Permissions, err)
		}
	}
}

// fillLevel stores one of each thing that a level has, in a stream of this name.
func (r *release) fillLevel(level int, name string) {
	switch {
	case level >= 6:
		r.fillLevel6(name)
	case level >= 5:
		r.fillLevel5(name)
	case level >= 3:
		r.fillLevel3(name)
	default:
		r.fill(name)
	}
}

// useLevel checks what fillLevel has stored, and what so many earlier checks have added.
func (r *release) useLevel(level int, name string, earlierChecks int) {
	r.t.Helper()
	switch {
	case level >= 6:
		r.useLevel6(name, earlierChecks)
	case level >= 5:
		r.useLevel5(name, earlierChecks)
	case level >= 3:
		r.useLevel3(name, earlierChecks)
	default:
		r.wantFilled(name)
	}
}

// use chooses the program of the next start of all nodes.
func (r *release) use(program string) {
	for _, s := range r.fleet {
		s.binary = program
	}
}

// status runs galgo cluster status.
func (r *release) status() (output string, status int) { return r.run(0, "cluster status") }
