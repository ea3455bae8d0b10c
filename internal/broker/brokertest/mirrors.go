package brokertest

import (
	"slices"
	"testing"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/vsr/membership"
)

// ChangeMirror applies a change that must succeed.
func (n *Node) ChangeMirror(t testing.TB, id uint64, change mirrors.Change) {
	t.Helper()
	op, code := mirrors.Op{Mirror: id, Change: change}, galgo.CodeOK
	n.Between(func() {
		body, _ := n.View().Place(schema.OperationMirror, op.Append(nil), func(_ *metadata.View, topics []metadata.NewPartitions) [][]membership.NodeID {
			return slices.Repeat([][]membership.NodeID{{0}}, topics[0].Count)
		})
		_, code = backend.Result(n.Decide(metadata.Request{Operation: schema.OperationMirror, Body: body}), galgo.CodeError, galgo.CodeError)
	})
	if code != galgo.CodeOK {
		t.Fatal(n.View().ExplainMirror(op, code))
	}
}

// AddMirror creates a mirror without topics.
func (n *Node) AddMirror(t testing.TB, name string, by schema.Actor) *mirrors.Mirror {
	n.ChangeMirror(t, 0, mirrors.Create{Name: name, Creator: by})
	m, _ := n.View().Mirrors().Named(name)
	return m
}

// ApplyIn applies an op of a partition that must succeed.
func (n *Node) ApplyIn(t testing.TB, group uint64, e partition.Entry) {
	t.Helper()
	n.mu.Lock()
	defer n.mu.Unlock()
	if code := n.partitions[group].apply(n, e).Code; code != galgo.CodeOK {
		t.Fatalf("operation %d in group %d: %v", e.Operation, group, code)
	}
}

func (n *Node) Point(_, _ uint64, done func(*partition.Point)) { done(nil) }
