package client

import (
	"testing"
	"time"

	"galgo"
	"galgo/client/clienttest"
	"galgo/internal/protocol/iggy/wire"
)

func TestLagKeepsItsUpperBoundIfNoRecordCanBeRead(t *testing.T) {
	for _, answer := range []clienttest.Answer{clienttest.Silence(), clienttest.Deny(galgo.CodeError)} {
		bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
			s.Script(wire.CommandMeasure, answer)
			r := &Reader{topics: []*readerTopic{{client: c, key: topicKey{orders, events}}}}
			lags := []PartitionLag{{End: 5}, {TopicPartition: TopicPartition{Partition: 1}, End: 9, Lag: 9}}
			began := time.Now()
			discountAllGaps(t.Context(), []*topicLag{{r.topics[0], lags}})
			if took := time.Since(began); took > discountTimeout || lags[0].Lag != 0 || lags[1].Lag != 9 {
				t.Errorf("got %+v after %v", lags, took)
			}
			if asked, err := wire.DecodeMeasureRequest(s.Requests(wire.CommandMeasure)[0].Body); err != nil || len(asked.Targets) != 1 || asked.Targets[0].Partition != 1 {
				t.Errorf("it counts %+v, %v; want only the partition with a lag", asked.Targets, err)
			}
		})
	}
}
