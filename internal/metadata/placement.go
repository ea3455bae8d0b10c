package metadata

import (
	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
	"galgo/internal/metadata/topology"
	"galgo/internal/vsr/membership"
)

// NewPartitions describes the partitions that an operation adds to one topic.
type NewPartitions struct {
	Topic   *Topic // nil if the operation creates it
	Options schema.TopicOptions
	Count   int

	requested RequestedNodes
}

// ChooseNodes returns 1, 2, 3 or 5 distinct nodes of the view for each new partition, in the order of the topics, or nil
// if it cannot. The view lacks the ops that are still in the pipeline.
type ChooseNodes func(v *View, topics []NewPartitions) [][]membership.NodeID

// placement has the nodes that the primary has chosen for new partitions. From schema.Level4 on, it precedes the body of
// an operation that creates any. None of these bodies begins with its marker.
//
//	size  field
//	   1  marker        128
//	   4  topics        count: 1, or one for each part of a bundle, or for each topic of a restore's batch; each:
//	   4    partitions  count; 0 if the primary expects none to be created; each:
//	 1+n      nodes     count, 1, 2, 3 or 5; a node id each, by replica index, or the preferred primary first if the body has nodes
//	   n  body
type placement []topicPlacement

// topicPlacement has the nodes of each new partition of a topic.
type topicPlacement [][]membership.NodeID

const placementMarker = 128

func (p placement) of(topic int) topicPlacement {
	if topic >= len(p) {
		return nil
	}
	return p[topic]
}

func (p placement) encode(body []byte) []byte {
	b := stored.AppendList([]byte{placementMarker}, p, func(b []byte, t topicPlacement) []byte { return stored.AppendList(b, t, topology.AppendNodeIDs) })
	return append(b, body...)
}

// splitPlacement returns the placement of an operation, which is nil if it has none, and the rest of its body.
func splitPlacement(op schema.Operation, body []byte) (placement, []byte, error) {
	if !createsPartitions(op) || len(body) == 0 || body[0] != placementMarker {
		return nil, body, nil
	}
	r := stored.NewReader("placement", body)
	r.Uint8() // the marker
	p := stored.ReadList(r, RestoreBatchMax, 4, func() topicPlacement {
		return stored.ReadList(r, ConfiguredPartitionsMax, 2, func() []membership.NodeID { return topology.ReadPlacedNodes(r) })
	})
	return p, r.Peek(), r.Err()
}

func createsPartitions(op schema.Operation) bool {
	switch op {
	case schema.OperationCreateTopicWithAssignments, schema.OperationCreateConfiguredTopic, schema.OperationCreatePartitionsWithAssignments,
		schema.OperationAlterTopic, schema.OperationBundle, schema.OperationRestore, schema.OperationMirror:
		return true
	}
	return false
}

// Place completes the body of an admitted operation with the nodes of the partitions that it creates. The primary calls
// it last before it proposes. It returns false if choose has made no valid choice. Below schema.Level4 it does nothing.
//
// If the choice no longer fits when the op is applied, because a node was removed or the level or the topic has changed, the op
// does not run; see Output.Unplaced. A bundle ends before such a part.
func (v *View) Place(op schema.Operation, body []byte, choose ChooseNodes) (_ []byte, ok bool) {
	if !v.s.level.Has(schema.Membership) || !createsPartitions(op) {
		return body, true
	}
	all := v.newPartitions(op, body)
	var topics []NewPartitions
	total := 0
	for _, t := range all {
		if t.Count > 0 {
			topics = append(topics, t)
			total += t.Count
		}
	}
	if total == 0 {
		return body, true
	}
	chosen := choose(v, topics)
	if !topicPlacement(chosen).fits(&v.s, total) {
		return nil, false
	}
	p := make(placement, len(all))
	for i, t := range all {
		p[i], chosen = chosen[:t.Count], chosen[t.Count:]
		t.requested.prefer(v, p[i])
	}
	body = p.encode(body)
	_, _, err := splitPlacement(op, body) // Apply would panic at an invalid list.
	return body, err == nil
}

// newPartitions has an entry for each topic of the operation's placement.
func (v *View) newPartitions(op schema.Operation, body []byte) (topics []NewPartitions) {
	switch op {
	case schema.OperationBundle:
		parts, _ := decodeLoggedBundle(body)
		for i, total := 0, 0; i < len(parts) && total < bundleChangesMax; i++ {
			topics = append(topics, v.newPartitionsOfTopic(parts[i].Operation, parts[i].Body))
			total += topics[i].Count
		}
	case schema.OperationRestore:
		o, _ := DecodeRestoreOp(body)
		for _, e := range o.Batch.Topics {
			t, _ := v.s.catalog.topic(galgo.NamedID(e.Stream), galgo.NamedID(e.Name))
			topics = append(topics, NewPartitions{t, e.Options, len(e.Epochs), nil})
		}
	default:
		topics = append(topics, v.newPartitionsOfTopic(op, body))
	}
	return topics
}

// newPartitionsOfTopic counts none for an operation that is going to be rejected, unless the state changes first.
func (v *View) newPartitionsOfTopic(op schema.Operation, body []byte) NewPartitions {
	switch op {
	case schema.OperationCreateTopicWithAssignments, schema.OperationCreateConfiguredTopic:
		req, err := decodeNewTopic(body)
		if _, code := v.s.catalog.topic(req.Stream, galgo.NamedID(req.Name)); err == nil && code != galgo.CodeOK && req.Partitions <= ConfiguredPartitionsMax {
			return NewPartitions{nil, req.Options, int(req.Partitions), req.Nodes}
		}
	case schema.OperationCreatePartitionsWithAssignments:
		req, _ := schema.DecodePartitionsRequest(body)
		if t, code := v.s.catalog.topic(req.Stream, req.Topic); code == galgo.CodeOK {
			return NewPartitions{t, t.Options, int(req.Count), nil}
		}
	case schema.OperationMirror:
		return v.s.newMirroredPartitions(body)
	case schema.OperationAlterTopic:
		req, _ := DecodeTopicAlteration(body)
		if t, code := v.s.catalog.topic(galgo.NumericID(req.Stream), galgo.NumericID(req.Topic)); code == galgo.CodeOK && req.Added <= ConfiguredPartitionsMax {
			return NewPartitions{t, req.To, int(req.Added), req.Nodes}
		}
	}
	return NewPartitions{}
}

var errUnplaced = galgo.Errorf(galgo.CodeTransientNotAccepted, "the nodes that were chosen for the new partitions have changed; try again")

func unplaced() result { return result{code: errUnplaced.Code, outdated: true, unplaced: true} }

// fits reports whether so many new partitions can be created with the placement.
func (t topicPlacement) fits(s *state, partitions int) bool {
	if !s.topology.HasFounders() {
		return true
	}
	for _, nodes := range t {
		if !s.topology.HasNodes(nodes) {
			return false
		}
	}
	return len(t) == partitions
}
