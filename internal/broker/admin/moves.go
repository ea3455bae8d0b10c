package admin

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/api/permission"
	"galgo/internal/backend"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
)

// movePartition is Move for one partition of a topic that the session manages.
func (c Caller) movePartition(request adminapi.PartitionMove) error {
	about := []slog.Attr{
		auditedText("stream", request.Stream.String()), auditedText("topic", request.Topic.String()), slog.Uint64("partition", uint64(request.Partition)),
		auditedText("nodes", strings.Join(request.Nodes, ",")), slog.Bool("cancel", request.Cancel), slog.Bool("unpin", request.Unpin),
	}
	return c.resize("move partition", about, func(mover backend.Resizer, ctx context.Context) error {
		move, err := c.resolveMove(&request)
		if err != nil {
			return err
		}
		return mover.Move(ctx, []backend.PartitionMove{move})[0]
	})
}

func (c Caller) resolveMove(request *adminapi.PartitionMove) (backend.PartitionMove, error) {
	move := backend.PartitionMove{Step: topology.ReassignPin}
	e, code := broker.FindTopic(c.View(), c.Session(), request.Stream, request.Topic)
	if code != galgo.CodeOK {
		return move, broker.ErrorOf(code)
	}
	p, ok := c.View().Partition(e.Topic, request.Partition)
	switch {
	case !c.May(metadata.RuleManageTopic, e):
		return move, galgo.Errorf(galgo.CodeUnauthorized, "%s", permission.Lacking(permission.ManageTopic))
	case !ok:
		return move, galgo.Errorf(galgo.CodePartitionNotFound, "topic %q has %d partitions", e.FullName(), e.Topic.Partitions)
	case request.Cancel && request.Unpin, (request.Cancel || request.Unpin) == (len(request.Nodes) > 0):
		return move, galgo.Errorf(galgo.CodeInvalidCommand, "want one of nodes, cancel and unpin")
	case request.Cancel:
		move.Step = topology.ReassignCancel
	case request.Unpin:
		move.Step = topology.ReassignUnpin
	}
	move.Group = p.Group
	nodes := c.Conn().Cluster().Nodes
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
func (c Caller) Move(moves []backend.PartitionMove) (errs []error) {
	var list []string
	for _, m := range moves[:min(len(moves), auditedPartitionsMax)] {
		to := fmt.Sprint(m.Nodes[:min(len(m.Nodes), schema.TopicReplicasMax)])
		if m.Step == topology.ReassignCancel {
			to = "cancel"
		}
		list = append(list, c.partitionName(m.Group)+"="+to)
	}
	about := []slog.Attr{slog.String("moves", strings.Join(list, " ")), slog.Int("partitions", len(moves))}
	change := c.resize
	if !slices.ContainsFunc(moves, func(m backend.PartitionMove) bool { return m.Step != topology.ReassignUnlessPinned }) {
		change = c.reorder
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

// reorder is resize without its permission.
func (c Caller) reorder(action string, about []slog.Attr, change func(backend.Resizer, context.Context) error) error {
	mover, err := c.resizer()
	if err == nil {
		err = change(mover, c.Context())
	}
	code, _ := galgo.CodeOf(err)
	c.audit(action, code, about...)
	return err
}

// Elect asks the primaries of partitions to hand over to their preferred nodes. It does not wait for that.
func (c Caller) Elect(groups []uint64) error {
	var list []string
	for _, group := range groups[:min(len(groups), auditedPartitionsMax)] {
		list = append(list, c.partitionName(group))
	}
	about := []slog.Attr{slog.String("elections", strings.Join(list, " ")), slog.Int("partitions", len(groups))}
	return c.resize("elect preferred primaries", about, func(mover backend.Resizer, _ context.Context) error {
		mover.Elect(groups)
		return nil
	})
}

// partitionName returns the full name of a partition's topic and its id, for audit records.
func (c Caller) partitionName(group uint64) string {
	e, id, _ := c.FindPartition(group)
	if e.Topic == nil {
		return "deleted"
	}
	return e.FullName() + "/" + strconv.Itoa(int(id))
}
