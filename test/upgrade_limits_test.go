//go:build linux

package test

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"galgo"
	"galgo/client"
	"galgo/internal/testutil/testenv"
)

// limitedTopics have each kind of limit, with each kind of idle reader that might hold their messages.
var limitedTopics = []struct {
	name, limit, reader string
	large               bool // Its messages exceed the limit of size.
}{
	{"unread", "--retention 1s", "", false},
	{"group", "--retention 1s", "group", false},
	{"consumer", "--retention 1s", "consumer", false},
	{"kafka-group", "--retention 1s", "kafka", false},
	{"kafka-age", "--set retention.ms=1000", "kafka", false},
	{"kafka-kept", "--set retention.ms=1000 --set keep.unread=true", "kafka", false},
	{"size", "--max-topic-size 1MiB", "group", true},
	{"kafka-size", "--set retention.bytes=65536", "kafka", true},
}

// probeKey marks the messages that probeRetention sends. A description leaves them out.
const probeKey = "probe"

// fillLimits stores the limitedTopics in a stream of their own. Each reader has read only the first message.
func (r *release) fillLimits(name string) {
	ctx, c, stream := r.t.Context(), r.dial(0), name+"-limits"
	kafka := kadm.NewClient(r.kafkaAs("iggy", "iggy"))
	for _, limited := range limitedTopics {
		topic := stream + "." + limited.name
		r.eventually(0, "topic create "+topic+" --set segment_size=1MiB", "")
		key := "stored"
		if limited.name == "kafka-size" { // How many of them the limit leaves depends on later messages.
			key = probeKey
		}
		r.sendTo(c, topic, key, limited.large)
		switch limited.reader {
		case "group":
			r.eventually(0, "group create "+topic+" idle", "")
			r.eventually(0, "offset set idle "+topic+" 0 0 --kind consumer-group", "")
		case "consumer":
			r.eventually(0, "offset set 7 "+topic+" 0 0", "")
		case "kafka":
			r.check(kafka.CommitAllOffsets(ctx, stream+"-"+limited.name, offsetIn(topic, 1)))
		}
		r.eventually(0, "topic update "+topic+" "+limited.limit, "")
	}
	for _, topic := range []string{"unread", "kafka-age"} {
		r.awaitEmpty(c, stream+"."+topic)
	}
}

// sendTo sends three small messages, or large ones that fill more than two segments.
func (r *release) sendTo(c *client.Client, topic, key string, large bool) {
	values := []string{"one", "two", "three"}
	if large {
		values = slices.Repeat([]string{directPayload}, 9)
	}
	if large && key == probeKey { // They must fill the segments of a node that compresses too.
		values = slices.Repeat([]string{string(testenv.Noise(len(directPayload)))}, 9)
	}
	w := client.NewWriter(c, client.WriterConfig{Topic: topic})
	for _, value := range values {
		r.check(w.Write(r.t.Context(), galgo.Record{Key: []byte(key), Value: []byte(value)}))
		r.check(w.Flush(r.t.Context()))
	}
	r.check(w.Close(r.t.Context()))
}

// probeRetention sends to the limitedTopics, and lets retention work. The function that it returns adds to a description
// whether each of them has deleted its oldest message since.
func (r *release) probeRetention(c *client.Client) (describe func(description)) {
	oldest := map[string]uint64{}
	r.eachTopic(c, func(stream, topic string) {
		if !strings.HasSuffix(stream, "-limits") {
			return
		}
		name := stream + "." + topic
		oldest[name], _ = r.offsetsOf(c, name)
		r.sendTo(c, name, probeKey, topic == "kafka-size")
	})
	r.awaitRetention(c)
	return func(d description) {
		for topic, offset := range oldest {
			d["retention of "+topic] = "keeps the oldest message"
			first, _ := r.offsetsOf(c, topic)
			if first > offset {
				d["retention of "+topic] = "deletes the oldest message"
			}
		}
	}
}

// offsetsOf returns those of the oldest message and of the next one, which are equal if the topic is empty.
func (r *release) offsetsOf(c *client.Client, name string) (first, end uint64) {
	stream, topic, _ := strings.Cut(name, ".")
	first, end, err := c.Admin().Locate(r.t.Context(), galgo.NamedID(stream), galgo.NamedID(topic), 0, galgo.FromFirst())
	r.check(err)
	return first, end
}

func (r *release) awaitEmpty(c *client.Client, topic string) {
	until(r.t, "retention has emptied "+topic, func() bool {
		first, end := r.offsetsOf(c, topic)
		return end > 0 && first == end
	})
}

// awaitRetention waits until messages that are younger than all others have expired and are deleted. It does that twice, so
// that every other topic has had a whole pass since.
func (r *release) awaitRetention(c *client.Client) {
	const canary = probeKey + ".canary"
	r.eventually(0, fmt.Sprintf("topic create %s --if-not-exists --retention 1s", canary), "")
	for range 2 {
		r.sendTo(c, canary, probeKey, false)
		r.awaitEmpty(c, canary)
	}
}
