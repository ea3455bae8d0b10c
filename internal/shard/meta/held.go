package meta

import (
	"slices"

	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/vsr"
)

// heldResponses says which answers the client table must not repeat yet, as this node has still to do what they tell of.
// It holds back no more than that: a deletion waits for its partition, which may be stopped for long.
type heldResponses struct {
	ops []vsr.Op // whose changes of groups are under way
	// Metadata that came whole, from the disk or a peer, does not tell which ops are undone here. These count the shards
	// that have still to make their groups, and to purge and truncate them.
	making, deleting int
}

// op holds back the answer to an op until finished is called.
func (h *heldResponses) op(op vsr.Op) (finished func()) {
	h.ops = append(h.ops, op)
	return func() { h.ops = slices.DeleteFunc(h.ops, func(o vsr.Op) bool { return o == op }) }
}

func (h *heldResponses) has(a *metadata.Response) bool {
	switch a.Operation {
	case schema.OperationPurgeStream, schema.OperationPurgeTopic, schema.OperationDeleteSegments, schema.OperationTruncatePartition:
		if h.deleting > 0 {
			return true
		}
	}
	return h.making > 0 || slices.Contains(h.ops, vsr.Op(a.Op))
}

// Hold notes that a shard has still to make its groups fit the metadata. Call made, on the loop, when the groups exist,
// and deleted when they are purged and truncated too.
func (m *Shard) Hold() (made, deleted func()) {
	h := &m.held
	h.making++
	h.deleting++
	return func() { h.making-- }, func() { h.deleting-- }
}
