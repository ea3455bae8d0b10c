// Client plays the scenario of test/clients/kafka.go with franz-go.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

type facts = map[string]any

var ctx = context.Background()

func main() {
	saw := facts{"step": os.Args[3]}
	switch os.Args[3] {
	case "login":
		must(admin().ListTopics(ctx))
	case "create":
		topic := made("created.created", 3)
		saw["partitions"] = len(must(admin().ListTopics(ctx))[topic].Partitions)
	case "send":
		saw["partitions"], saw["headers"] = sendAndRead()
	case "offsets":
		saw["stored"], saw["next"] = offsets()
	case "feed":
		feed()
	case "member":
		member()
	case "write":
		write()
	case "read":
		for c := dial(kgo.ConsumeTopics("written.written")); ; {
			say(facts{"read": poll(c)})
		}
	}
	say(saw)
}

func say(f facts) { json.NewEncoder(os.Stdout).Encode(f) }

func check(err error) {
	if err != nil {
		say(facts{"step": os.Args[3], "error": err.Error()})
		os.Exit(1)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func dial(options ...kgo.Opt) *kgo.Client {
	if os.Args[2] == "sasl-tls" {
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM(must(os.ReadFile(os.Getenv("CLIENT_CA"))))
		options = append(options, kgo.DialTLSConfig(&tls.Config{RootCAs: roots}))
	}
	common := []kgo.Opt{kgo.SeedBrokers(strings.Split(os.Args[1], ",")...),
		kgo.SASL(plain.Auth{User: "iggy", Pass: "iggy"}.AsMechanism()), kgo.ProducerBatchMaxBytes(512)}
	return must(kgo.NewClient(append(common, options...)...))
}

func admin() *kadm.Client { return kadm.NewClient(dial()) }

func made(topic string, partitions int32) string {
	if a := admin(); !must(a.ListTopics(ctx)).Has(topic) {
		must(a.CreateTopic(ctx, partitions, -1, nil, topic))
	}
	return topic
}

func sendHundred(c *kgo.Client, like kgo.Record, first int) {
	var records []*kgo.Record
	for n := range 100 {
		like.Value, like.Headers = fmt.Append(nil, first+n), []kgo.RecordHeader{{Key: "from", Value: []byte(from)}}
		records = append(records, new(like))
	}
	check(c.ProduceSync(ctx, records...).FirstErr())
}

func number(r *kgo.Record) int { return must(strconv.Atoi(string(r.Value))) }

func poll(c *kgo.Client) (numbers []int) {
	fetches := c.PollFetches(ctx)
	check(fetches.Err())
	fetches.EachRecord(func(r *kgo.Record) { numbers = append(numbers, number(r)) })
	return numbers
}

var from = strings.Repeat("go", 100)

func sendAndRead() (partitions [3][]int, headers int) {
	topic := made("sent.sent", 3)
	// Nodes compress only batches that are large and plain.
	c := dial(kgo.ConsumeTopics(topic), kgo.ProducerBatchMaxBytes(8192), kgo.ProducerBatchCompression(kgo.NoCompression()))
	for batch := range 100 {
		sendHundred(c, kgo.Record{Topic: topic, Key: fmt.Append(nil, "key-", batch%6)}, batch*100)
	}
	for count := 0; count < 10_000; {
		for _, r := range c.PollFetches(ctx).Records() {
			partitions[r.Partition] = append(partitions[r.Partition], number(r))
			if count++; len(r.Headers) == 1 && string(r.Headers[0].Value) == from {
				headers++
			}
		}
	}
	return partitions, headers
}

func offsets() (stored int64, next int) {
	topic := made("stored.stored", 1)
	sendHundred(dial(), kgo.Record{Topic: topic}, 0)
	var at kadm.Offsets
	at.AddOffset(topic, 0, 42, -1)
	check(admin().CommitAllOffsets(ctx, topic, at))
	return must(admin().FetchOffsets(ctx, topic))[topic][0].At, poll(dial(kgo.ConsumerGroup(topic), kgo.ConsumeTopics(topic)))[0]
}

func feed() {
	topic, c := made("shared.shared", 4), dial(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for p := range 4 {
		sendHundred(c, kgo.Record{Topic: topic, Partition: int32(p)}, must(strconv.Atoi(os.Getenv("CLIENT_FED")))+p*100)
	}
}

func member() {
	assigned := 0
	count := func(sign int) func(context.Context, *kgo.Client, map[string][]int32) {
		return func(_ context.Context, _ *kgo.Client, changed map[string][]int32) {
			assigned += sign * len(changed["shared.shared"])
			say(facts{"assigned": assigned})
		}
	}
	c := dial(kgo.ConsumerGroup("members"), kgo.ConsumeTopics("shared.shared"), kgo.SessionTimeout(6*time.Second),
		kgo.HeartbeatInterval(500*time.Millisecond), kgo.OnPartitionsAssigned(count(1)), kgo.OnPartitionsRevoked(count(-1)))
	for {
		say(facts{"read": poll(c)})
		c.CommitUncommittedOffsets(ctx) // after an error the runner sees messages twice
	}
}

func write() {
	topic, c := made("written.written", 1), dial()
	for n := 0; ; n += 100 {
		sendHundred(c, kgo.Record{Topic: topic}, n)
		say(facts{"acked": n + 100})
	}
}
