package broker

import (
	"context"
	"fmt"
	"iter"
	"log/slog"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"galgo"
	"galgo/internal/api/permission"
	"galgo/internal/backend"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/vsr/membership"
)

// ReplicaRules returns the rules for the replicas of topics, as far as this node knows them. The primary of the metadata
// enforces them.
func (b *Broker) ReplicaRules() schema.ReplicaRules {
	view, founders := b.backend.View(), 0
	if view.Level() < schema.Level4 {
		founders = len(b.backend.Cluster(netip.Addr{}).Nodes)
	}
	return view.ReplicaRules(founders, b.options.MinReplicas)
}

// MembersIn returns a function that gives the ids of the nodes that have a partition of a topic, and of those among them
// that are in sync, in ascending order. It checks no permission.
func (b *Broker) MembersIn(stream galgo.Identifier, topic uint32) func(partition uint32) (all, inSync []uint8) {
	view := b.backend.View()
	replicas := b.backend.Cluster(netip.Addr{}).ReplicaMap(view)
	t, err := view.Topic(stream, galgo.NumericID(topic))
	return func(partition uint32) (all, inSync []uint8) {
		if err != nil {
			return nil, nil
		}
		if p, ok := view.Partition(t, partition); ok {
			set := replicas.Of(p.Group)
			for id := range membership.SetOf(set.Nodes...).Nodes() {
				all = append(all, uint8(id))
				if set.InSync.Has(id) {
					inSync = append(inSync, uint8(id))
				}
			}
		}
		return all, inSync
	}
}

// Replicas serves the requests of one session about the nodes that have partitions. Its errors are of type *galgo.Error.
type Replicas struct{ q *Query }

// ReplicasOf returns the requests of a query's session.
func ReplicasOf(q *Query) Replicas { return Replicas{q} }

// TopicReplicas says where the partitions of a topic are. Nodes are given by name. All protocols report it as JSON.
type TopicReplicas struct {
	Replicas   int                 `json:"replicas"` // that each partition should have
	Partitions []PartitionReplicas `json:"partitions"`
	Nodes      []ReplicaNode       `json:"nodes"`
	Responding string              `json:"responding"`
}

// PartitionReplicas is a backend.ReplicaSet with names.
type PartitionReplicas struct {
	Primary  string   `json:"leader,omitempty"`
	Replicas []string `json:"replicas"`
	InSync   []string `json:"in_sync"`
	Adding   []string `json:"adding,omitempty"`
	Removing []string `json:"removing,omitempty"`
	Pinned   bool     `json:"pinned,omitempty"`
}

// ReplicaNode is a healthy node, with the addresses that are advertised to the client.
type ReplicaNode struct {
	Name      string `json:"name"`
	Address   string `json:"address"`
	TCP       uint16 `json:"tcp_port"`
	QUIC      uint16 `json:"quic_port"`
	WebSocket uint16 `json:"websocket_port"`
}

// partitionReplicasSize is the estimated size of a PartitionReplicas in a response.
const partitionReplicasSize = 256

// Find describes a topic on which the session has any permission. Kafka's Metadata tells that session the same.
func (r Replicas) Find(stream, topic galgo.Identifier) (TopicReplicas, galgo.Code) {
	e, code := FindTopic(r.q.view, r.q.by, stream, topic)
	switch {
	case code != galgo.CodeOK:
		return TopicReplicas{}, code
	case !r.q.reserve(int(e.Topic.Partitions) * partitionReplicasSize):
		return TopicReplicas{}, galgo.CodeTransientNotAccepted
	}
	return r.Describe(e), galgo.CodeOK
}

// Describe describes a topic that the query has found.
func (r Replicas) Describe(e Entry) TopicReplicas {
	q := r.q
	leaders, cluster := q.conn.Leaders(q.ctx, []Entry{e})[0], q.conn.Cluster()
	t := TopicReplicas{Replicas: q.conn.broker.ReplicaRules().Of(&e.Topic.Options), Partitions: []PartitionReplicas{}, Responding: cluster.Nodes[cluster.Self].Name}
	known := map[membership.NodeID]string{}
	for _, n := range cluster.Nodes {
		known[n.Replica] = n.Name
		if n.Status == backend.NodeHealthy {
			t.Nodes = append(t.Nodes, ReplicaNode{n.Name, n.Address, n.TCP, n.QUIC, n.WebSocket})
		}
	}
	replicas := cluster.ReplicaMap(q.view)
	for p := range q.view.Partitions(e.Topic) {
		set := replicas.Of(p.Group)
		namesIn := func(some membership.NodeSet) []string {
			names := []string{}
			for _, id := range set.Nodes {
				if name, ok := known[id]; ok && some.Has(id) {
					names = append(names, name)
				}
			}
			return names
		}
		one := PartitionReplicas{Replicas: namesIn(membership.Everyone), Adding: namesIn(set.Adding), Removing: namesIn(set.Removing), Pinned: q.view.IsPinned(p.Group)}
		if leader := membership.NodeID(leaders[p.ID]); leaders[p.ID] >= 0 && set.Has(leader) {
			one.Primary, set.InSync = known[leader], set.InSync.With(leader)
		}
		one.InSync = namesIn(set.InSync)
		t.Partitions = append(t.Partitions, one)
	}
	return t
}

// Disk returns the total and the free bytes of this node's disk. It checks no permission.
func (r Replicas) Disk() (total, free uint64) {
	s := r.q.conn.broker.backend.Host()
	return s.TotalDiskSpace, s.FreeDiskSpace
}

// OwnSizes yields the id and the bytes of each partition of a topic that this node has.
func (r Replicas) OwnSizes(e Entry) iter.Seq2[uint32, uint64] {
	return func(yield func(uint32, uint64) bool) {
		for p := range r.q.view.Partitions(e.Topic) {
			if _, ok := r.q.conn.broker.ownStats(r.q.view, p); ok && !yield(p.ID, r.q.partitionStats(p).SizeBytes) {
				return
			}
		}
	}
}

// CheckFactor refuses the replication factor in an update by one of Iggy's clients if the topic has fewer replicas. The
// clients send one with every update, so it changes nothing. Other errors are left to the update.
func (r Replicas) CheckFactor(stream, topic galgo.Identifier, factor int) error {
	e, code := FindTopic(r.q.view, r.q.by, stream, topic)
	if rules := r.q.conn.broker.ReplicaRules(); code == galgo.CodeOK && rules.Placed && factor > rules.Of(&e.Topic.Options) {
		return galgo.Errorf(galgo.CodeInvalidReplicationFactor, "the topic has %d replicas, and an update cannot raise its replication factor to %d; set the option replicas",
			rules.Of(&e.Topic.Options), factor)
	}
	return nil
}

// MoveRequest asks for other nodes for a partition, by name. All protocols but Kafka's take it as JSON.
type MoveRequest struct {
	Stream    galgo.Identifier `json:"stream"`
	Topic     galgo.Identifier `json:"topic"`
	Partition uint32           `json:"partition"`
	// Exactly one of the following fields is set.
	Nodes  []string `json:"nodes"`
	Cancel bool     `json:"cancel"`
	Unpin  bool     `json:"unpin"`
}

// MoveNamed is Move for one partition of a topic that the session manages.
func (r Replicas) MoveNamed(request MoveRequest) error {
	about := []slog.Attr{
		auditedText("stream", request.Stream.String()), auditedText("topic", request.Topic.String()), slog.Uint64("partition", uint64(request.Partition)),
		auditedText("nodes", strings.Join(request.Nodes, ",")), slog.Bool("cancel", request.Cancel), slog.Bool("unpin", request.Unpin),
	}
	return NodesOf(r.q).change("move partition", about, func(mover backend.Resizer, ctx context.Context) error {
		move, err := r.resolve(&request)
		if err != nil {
			return err
		}
		return mover.Move(ctx, []backend.PartitionMove{move})[0]
	})
}

func (r Replicas) resolve(request *MoveRequest) (backend.PartitionMove, error) {
	move := backend.PartitionMove{Step: metadata.ReassignPin}
	e, code := FindTopic(r.q.view, r.q.by, request.Stream, request.Topic)
	if code != galgo.CodeOK {
		return move, errorOf(code)
	}
	p, ok := r.q.view.Partition(e.Topic, request.Partition)
	switch {
	case !r.q.May(metadata.RuleManageTopic, e):
		return move, galgo.Errorf(galgo.CodeUnauthorized, "%s", permission.Lacking(permission.ManageTopic))
	case !ok:
		return move, galgo.Errorf(galgo.CodePartitionNotFound, "topic %q has %d partitions", e.FullName(), e.Topic.Partitions)
	case request.Cancel && request.Unpin, (request.Cancel || request.Unpin) == (len(request.Nodes) > 0):
		return move, galgo.Errorf(galgo.CodeInvalidCommand, "want one of nodes, cancel and unpin")
	case request.Cancel:
		move.Step = metadata.ReassignCancel
	case request.Unpin:
		move.Step = metadata.ReassignUnpin
	}
	move.Group = p.Group
	nodes := r.q.conn.Cluster().Nodes
	for _, name := range request.Nodes {
		i := slices.IndexFunc(nodes, func(n backend.Node) bool { return n.Name == name })
		if i < 0 {
			return move, galgo.Errorf(galgo.CodeResourceNotFound, "the cluster has no node %.255q; galgo node list shows the nodes", name)
		}
		move.Nodes = append(move.Nodes, nodes[i].Replica)
	}
	return move, nil
}

// auditedPartitionsMax limits the partitions that an audit record names.
const auditedPartitionsMax = 50

// Move requests other nodes for partitions that the caller has found, and returns the result of each request. The audit
// record has the first error. Moves need manage_servers, unless all only reorder replicas: for those the caller checks the
// right on the topic.
func (r Replicas) Move(moves []backend.PartitionMove) (errs []error) {
	var list []string
	for _, m := range moves[:min(len(moves), auditedPartitionsMax)] {
		to := fmt.Sprint(m.Nodes[:min(len(m.Nodes), schema.TopicReplicasMax)])
		if m.Step == metadata.ReassignCancel {
			to = "cancel"
		}
		list = append(list, r.nameOf(m.Group)+"="+to)
	}
	about := []slog.Attr{slog.String("moves", strings.Join(list, " ")), slog.Int("partitions", len(moves))}
	change := NodesOf(r.q).change
	if !slices.ContainsFunc(moves, func(m backend.PartitionMove) bool { return m.Step != metadata.ReassignUnlessPinned }) {
		change = r.reorder
	}
	err := change("move partition", about, func(mover backend.Resizer, ctx context.Context) error {
		errs = mover.Move(ctx, moves)
		if i := slices.IndexFunc(errs, func(err error) bool { return err != nil }); i >= 0 {
			return errs[i]
		}
		return nil
	})
	if errs == nil {
		return slices.Repeat([]error{err}, len(moves))
	}
	return errs
}

// reorder is ClusterNodes.change without its permission.
func (r Replicas) reorder(action string, about []slog.Attr, change func(backend.Resizer, context.Context) error) error {
	mover, err := NodesOf(r.q).resizer()
	if err == nil {
		err = change(mover, r.q.ctx)
	}
	code, _ := galgo.CodeOf(err)
	r.q.conn.Audit(r.q.by.Actor, action, code, about...)
	return err
}

// Elect asks the primaries of partitions to hand over to their preferred nodes. It does not wait for that.
func (r Replicas) Elect(groups []uint64) error {
	var list []string
	for _, group := range groups[:min(len(groups), auditedPartitionsMax)] {
		list = append(list, r.nameOf(group))
	}
	about := []slog.Attr{slog.String("elections", strings.Join(list, " ")), slog.Int("partitions", len(groups))}
	return NodesOf(r.q).change("elect preferred primaries", about, func(mover backend.Resizer, _ context.Context) error {
		mover.Elect(groups)
		return nil
	})
}

// nameOf returns the full name of a partition's topic and its id, for audit records.
func (r Replicas) nameOf(group uint64) string {
	e, id, _ := r.q.FindPartition(group)
	if e.Topic == nil {
		return "deleted"
	}
	return e.FullName() + "/" + strconv.Itoa(int(id))
}
