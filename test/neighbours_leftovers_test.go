//go:build linux

package test

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"galgo"
	"galgo/client"
)

// Each is more than earlier releases had room for: 10,000 Kafka groups, 16,384 groups of one topic, and 4,096 flat topics.
const forgottenGroups, forgottenTopics = 16_400, 4_100

// forgetGroupsAndTopics leaves behind what a program does that takes a random name at each start. The groups are on
// the topic of the well-behaved Kafka consumer.
func (h *neighbourhood) forgetGroupsAndTopics() error {
	groups := h.repeatKafka(forgottenGroups, func() kmsg.Request { return commitOfANewGroup("kafka") }, func(r kmsg.Response) int16 {
		return r.(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode
	})
	topics := h.repeatKafka(forgottenTopics, newFlatTopic, func(r kmsg.Response) int16 {
		return r.(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode
	})
	return errors.Join(groups, topics)
}

// repeatKafka sends requests over many connections, so that they share the syncs of the disk.
func (h *neighbourhood) repeatKafka(count int64, next func() kmsg.Request, code func(kmsg.Response) int16) error {
	var sent atomic.Int64
	var all errgroup.Group
	for range 32 {
		c, err := h.connect(h.t.Context(), h.kafka)
		h.must(nil, err)
		if !kafkaLogin(c, "iggy", "iggy") {
			h.t.Fatal("root cannot sign in")
		}
		all.Go(func() error {
			defer c.Close()
			for i := sent.Add(1); i <= count; i = sent.Add(1) {
				request := next()
				response := request.ResponseKind()
				err := response.ReadFrom(kafkaAsk(c, request))
				if err == nil {
					err = kerr.ErrorForCode(code(response))
				}
				if err != nil {
					return fmt.Errorf("%s %d of %d: %w", kmsg.NameForKey(request.Key()), i, count, err)
				}
			}
			return nil
		})
	}
	return all.Wait()
}

// makeGroupsAndTopic has the well-behaved user make a flat topic, and a group of each protocol beside the forgotten ones.
func (h *neighbourhood) makeGroupsAndTopic() {
	c, err := h.connect(h.t.Context(), h.kafka)
	h.must(nil, err)
	defer c.Close()
	if !kafkaLogin(c, goodUser, goodPassword) {
		h.t.Fatal("the well-behaved user cannot sign in")
	}
	topic, commit := kmsg.CreateTopicsResponse{Version: 4}, kmsg.OffsetCommitResponse{Version: 5}
	h.must(nil, topic.ReadFrom(kafkaAsk(c, newFlatTopic())))
	h.must(nil, commit.ReadFrom(kafkaAsk(c, commitOfANewGroup("kafka"))))
	_, err = h.dial(client.WithPassword(goodUser, goodPassword)).CreateConsumerGroup(h.t.Context(), flatStream, galgo.NamedID("kafka"), "native")
	for what, err := range map[string]error{
		"flat topic":  kerr.ErrorForCode(topic.Topics[0].ErrorCode),
		"Kafka group": kerr.ErrorForCode(commit.Topics[0].Partitions[0].ErrorCode),
		"Iggy group":  err,
	} {
		if err != nil {
			h.t.Errorf("the well-behaved user gets no new %s: %v", what, err)
		}
	}
}
