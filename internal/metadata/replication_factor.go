package metadata

import (
	"slices"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/vsr/membership"
)

// ReplicaRules returns the rules for the replicas of topics. founders is the number of nodes below schema.Level4, where
// the metadata does not know them, and floor is schema.ReplicaRules.Floor.
func (v *View) ReplicaRules(founders, floor int) schema.ReplicaRules {
	if !v.s.level.Has(schema.Membership) {
		return schema.ReplicaRules{Nodes: founders}
	}
	if v.IsSingle() {
		return schema.ReplicaRules{Nodes: 1}
	}
	active, staying := 0, v.Staying()
	for n := range v.Nodes() {
		if n.State == topology.NodeActive {
			active++
		}
	}
	// A node that is still joining may never start, so it must not raise the number of replicas. Nor must it lower that
	// number while it replaces a disk or a draining node: the voters of the metadata show how large the cluster has been.
	members := v.AssignmentOf(metadataGroup, 0).Recorded
	voters := members.Len()
	nodes := max(active, min(staying, voters))
	pair := nodes == 2 && voters == 2
	for id := range members.Set().Nodes() {
		n, _ := v.Node(id)
		pair = pair && n.State == topology.NodeActive
	}
	five := v.s.level > schema.Level4 && min(nodes, v.CountFounders()) >= schema.TopicReplicasMax
	return schema.ReplicaRules{Placed: true, TwoFounders: pair, FiveFounders: five, Floor: floor, Nodes: nodes}
}

// IsSpread reports whether any node lacks a partition.
func (v *View) IsSpread() bool {
	if !v.HasFounders() {
		return false
	}
	voters := v.AssignmentOf(metadataGroup, 0).Recorded.Set()
	for n := range v.Nodes() {
		partitions := v.ReplicasOn(n.ID).Recorded
		if voters.Has(n.ID) {
			partitions--
		}
		if partitions < cow.Len(v.s.catalog.partitions) {
			return true
		}
	}
	return false
}

// Stores reports whether a node is a recorded member of a group. Below schema.Level4 every node is.
func (v *View) Stores(node membership.NodeID, group uint64) bool {
	return !v.HasFounders() || v.AssignmentOf(group, 0).Recorded.Replica(node) != membership.NoReplica
}

// keepReplicas gives the topics of five or more founders five replicas, because the default would lower them to three.
func (s *state) keepReplicas(founders int) {
	if founders < schema.TopicReplicasMax {
		return
	}
	var topics []Topic
	cow.Each(s.catalog.topics, func(_ topicKey, t *Topic) bool {
		if !t.Options.Explicit(galgo.OptionReplicas) {
			topics = append(topics, *t)
		}
		return true
	})
	for _, t := range topics {
		t.Options = t.Options.WithReplicas(schema.TopicReplicasMax)
		s.catalog.putTopic(&t)
	}
}

// AdmitReplication returns false if an admitted operation asks for a number of replicas that the rules refuse. For a bundle
// it rejects only those parts. It returns the new body, in which a new topic has its number. The rules depend on a setting
// of the primary, so Apply does not check them.
func AdmitReplication(op schema.Operation, body []byte, rules schema.ReplicaRules) (_ []byte, ok bool) {
	switch op {
	case schema.OperationCreateTopicWithAssignments, schema.OperationCreateConfiguredTopic:
		req, _ := decodeNewTopic(body) // Admit has encoded all these bodies.
		options, err := rules.Complete(req.Options)
		req.Options = options
		return req.encode(), err == nil
	case schema.OperationUpdateTopic:
		req, _ := schema.DecodeUpdateTopicRequest(body)
		return body, rules.CheckUpdate(req.Options) == nil
	case schema.OperationUpdateResource:
		req, _ := schema.DecodeUpdateResourceRequest(body)
		if slices.Contains(req.Reset, galgo.OptionReplicas) {
			req.Options = codec.AppendField(codec.AppendField(nil, galgo.StringValue(galgo.OptionReplicas)), galgo.StringValue(galgo.ReplicasAuto))
		}
		return body, rules.CheckUpdate(req.Options) == nil
	case schema.OperationBundle:
		parts, _ := decodeLoggedBundle(body)
		for i, p := range parts {
			if p.Code != galgo.CodeOK {
				continue
			}
			parts[i].Body, ok = AdmitReplication(p.Operation, p.Body, rules)
			if !ok {
				parts[i].Code, parts[i].Body = galgo.CodeInvalidReplicationFactor, nil
			}
		}
		return parts.encode(), true
	}
	return body, true
}
