package wire

import (
	"galgo"
	"galgo/internal/message/codec"
)

const (
	// FetchTopicsMax limits the length in bytes of a FetchTopicsRequest.
	FetchTopicsMax = 64 << 10
	// FetchPositionSize is the length in bytes of a FetchPosition.
	FetchPositionSize = 20

	fetchedTopicMin = 10
)

// FetchTopicsRequest is a fetch without auto-commit whose partitions may be of several topics: [consumer][u64 wait][u64 time
// left][u32 maximum bytes of all batches][u32 topics] and the topics. They have at most FetchTargetsMax positions together.
//
// The response is that of a fetch. In place of a partition, each section has the number of its position in the request, from 0.
// The error of a topic is that of each of its positions.
type FetchTopicsRequest struct {
	Consumer galgo.Consumer
	Wait     Wait // MinCount is 1
	Topics   []FetchedTopic
}

// FetchedTopic is [ident stream][ident topic][u32 positions] and at least one position.
type FetchedTopic struct {
	Stream, Topic galgo.Identifier
	Positions     []FetchPosition
}

// FetchPosition is [u32 partition][u64 offset][u64 incarnation].
type FetchPosition struct {
	Partition           uint32
	Offset, Incarnation uint64
}

func (r FetchTopicsRequest) Append(b []byte) []byte {
	b = le.AppendUint64(le.AppendUint64(codec.AppendConsumer(b, r.Consumer), r.Wait.For), r.Wait.TimeLeft)
	b = le.AppendUint32(le.AppendUint32(b, r.Wait.MaxBytes), uint32(len(r.Topics)))
	for _, t := range r.Topics {
		b = le.AppendUint32(codec.AppendIdentifier(codec.AppendIdentifier(b, t.Stream), t.Topic), uint32(len(t.Positions)))
		for _, p := range t.Positions {
			b = le.AppendUint64(le.AppendUint64(le.AppendUint32(b, p.Partition), p.Offset), p.Incarnation)
		}
	}
	return b
}

// DecodeFetchTopicsRequest reads the body, and checks its bounds.
func DecodeFetchTopicsRequest(body []byte) (FetchTopicsRequest, error) {
	c := codec.NewReader("fetch of topics", body)
	r := FetchTopicsRequest{Consumer: c.ConsumerUpTo(galgo.ConsumerGroup)}
	r.Wait = Wait{For: c.Uint64("wait"), TimeLeft: c.Uint64("time left"), MinCount: 1, MaxBytes: c.Uint32("maximum bytes")}
	r.Wait.check(&c, 1, true)
	r.Topics = make([]FetchedTopic, c.Count("topics", fetchedTopicMin))
	positions := 0
	for i := range r.Topics {
		t := FetchedTopic{Stream: c.Identifier("stream"), Topic: c.Identifier("topic")}
		t.Positions = make([]FetchPosition, c.Count("positions", FetchPositionSize))
		for j := range t.Positions {
			t.Positions[j] = FetchPosition{c.Uint32("partition"), c.Uint64("offset"), c.Uint64("incarnation")}
		}
		if len(t.Positions) == 0 {
			c.Fail("positions", "a topic has none")
		}
		r.Topics[i], positions = t, positions+len(t.Positions)
	}
	if positions < 1 || positions > FetchTargetsMax {
		c.Fail("positions", "not from 1 to 1000")
	}
	err := c.End()
	if err != nil {
		return FetchTopicsRequest{}, err
	}
	return r, nil
}
