package bare

import (
	"fmt"
	"math/rand/v2"
	"net/netip"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var versions = map[kmsg.Key]int16{
	kmsg.Produce: ProduceVersion, kmsg.Fetch: FetchVersion, kmsg.OffsetCommit: CommitVersion, kmsg.OffsetFetch: OffsetFetchVersion,
	kmsg.Metadata: 6, kmsg.ListOffsets: 3, kmsg.FindCoordinator: 2, kmsg.InitProducerID: 1, kmsg.CreateTopics: 4, kmsg.DeleteTopics: 3,
}

// describe answers the requests that are not measured.
func (s *server) describe(key kmsg.Key, version int16, body []byte) (kmsg.Response, error) {
	if key == kmsg.ApiVersions {
		answer := &kmsg.ApiVersionsResponse{Version: version, FinalizedFeaturesEpoch: -1}
		for key, v := range versions {
			answer.ApiKeys = append(answer.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key.Int16(), MinVersion: v, MaxVersion: v})
		}
		return answer, nil
	}
	request := key.Request()
	request.SetVersion(version)
	if err := request.ReadFrom(body); err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch r := request.(type) {
	case *kmsg.MetadataRequest:
		return s.metadata(r), nil
	case *kmsg.ListOffsetsRequest:
		return s.listOffsets(r), nil
	case *kmsg.InitProducerIDRequest:
		return &kmsg.InitProducerIDResponse{Version: version, ProducerID: rand.Int64()}, nil
	case *kmsg.FindCoordinatorRequest:
		b := s.broker(int(checksum([]byte(r.CoordinatorKey))) % len(s.addresses))
		return &kmsg.FindCoordinatorResponse{Version: version, NodeID: b.NodeID, Host: b.Host, Port: b.Port}, nil
	case *kmsg.CreateTopicsRequest:
		if len(r.Topics) == 1 {
			return &kmsg.CreateTopicsResponse{Version: version, Topics: []kmsg.CreateTopicsResponseTopic{{Topic: r.Topics[0].Topic}}}, nil
		}
	case *kmsg.OffsetFetchRequest:
		if offset := s.offsets[r.Group]; offset != nil && len(r.Topics) == 1 {
			t := kmsg.OffsetFetchResponseTopic{Topic: r.Topics[0].Topic, Partitions: []kmsg.OffsetFetchResponseTopicPartition{{Offset: *offset}}}
			return &kmsg.OffsetFetchResponse{Version: version, Topics: []kmsg.OffsetFetchResponseTopic{t}}, nil
		}
	}
	return nil, fmt.Errorf("this form of %s is not supported: %+v", key.Name(), request)
}

func (s *server) broker(node int) kmsg.MetadataResponseBroker {
	address := netip.MustParseAddrPort(s.addresses[node])
	return kmsg.MetadataResponseBroker{NodeID: int32(node), Host: address.Addr().String(), Port: int32(address.Port())}
}

func (s *server) metadata(r *kmsg.MetadataRequest) kmsg.Response {
	answer := &kmsg.MetadataResponse{Version: r.Version}
	var nodes []int32
	for node := range s.addresses {
		answer.Brokers, nodes = append(answer.Brokers, s.broker(node)), append(nodes, int32(node))
	}
	for _, want := range r.Topics {
		t := kmsg.MetadataResponseTopic{Topic: want.Topic}
		for p := range s.topic(*want.Topic) {
			t.Partitions = append(t.Partitions, kmsg.MetadataResponseTopicPartition{Partition: int32(p), Leader: nodes[p%len(nodes)], Replicas: nodes, ISR: nodes})
		}
		answer.Topics = append(answer.Topics, t)
	}
	return answer
}

func (s *server) listOffsets(r *kmsg.ListOffsetsRequest) kmsg.Response {
	const latest = -1
	answer := &kmsg.ListOffsetsResponse{Version: r.Version}
	for _, want := range r.Topics {
		t, partitions := kmsg.ListOffsetsResponseTopic{Topic: want.Topic}, s.topic(want.Topic)
		for _, p := range want.Partitions {
			listed := kmsg.ListOffsetsResponseTopicPartition{Partition: p.Partition}
			if p.Timestamp == latest && uint(p.Partition) < uint(len(partitions)) {
				listed.Offset = partitions[p.Partition].next
			}
			t.Partitions = append(t.Partitions, listed)
		}
		answer.Topics = append(answer.Topics, t)
	}
	return answer
}
