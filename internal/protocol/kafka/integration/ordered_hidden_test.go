package integration

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"galgo"
	"galgo/client"
)

// sdkID is an id that neither galgo nor a Kafka client has made.
var sdkID = galgo.MessageID{1, 2, 3, 4, 5, 6, 7, 8}

// hideKeys stores a job for each key as Iggy's SDKs do.
func (k keyedTopic) hideKeys() {
	for i := range keyedKeys {
		to := galgo.ToPartition(galgo.KeyPartition(nthKey(i), keyedPartitions))
		_, err := k.own.SendMessages(k.t.Context(), kafkaStream, topicT, to, []galgo.Message{{ID: sdkID, Payload: nthKey(i)}})
		k.ok(err)
	}
}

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

func TestAnOrderedQueueTakesOnNoHiddenKeysBesideThoseOfAnotherHash(t *testing.T) {
	t.Parallel()
	k := newKeyedTopic(t)
	k.is(k.sendKeys(galgo.KeyHashKafka), "0")
	_, err := k.own.SendMessages(t.Context(), kafkaStream, topicT, galgo.ByKey(nthKey(0)), []galgo.Message{{Payload: []byte("1")}})
	k.ok(err)
	k.hideKeys()
	_, err = k.queue().Create(t.Context(), client.Beginning(), client.QueueOptions{Ordered: new(true)})
	k.refuses(err, galgo.CodeInvalidOffset)
	k.is(strings.Contains(fmt.Sprint(err), "Iggy's SDKs"), "true")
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
		"own ids": func(k keyedTopic) {
			write(k, galgo.Record{ID: sdkID, Value: []byte("1")})
			for i := range keyedKeys {
				write(k, galgo.Record{ID: sdkID, Key: nthKey(i), Value: []byte("1")})
			}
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

func TestAProducerStoresItsKeyForAnOrderedQueue(t *testing.T) {
	t.Parallel()
	k := newKeyedTopic(t).ordered()
	p, err := k.own.NewProducer(kafkaStream, topicT, galgo.ByKey(nthKey(0)))
	k.ok(err)
	_, err = p.Send(t.Context(), galgo.Message{Payload: []byte("1")})
	k.ok(err)
	k.ok(p.Close(t.Context()))
	k.is(string(k.stored()[0].Key), string(nthKey(0)))
}
