package partition

import "galgo"

// RevertOffset takes back the auto-commit at Op, whose messages were not delivered. It fails with CodeInvalidOffset if the
// consumer has written its offset since, because that may stand for the same messages. Forwarding it needs level 5.
//
// It is not stored itself: the primary proposes the result of ReversalOf.
type RevertOffset struct {
	Kind           galgo.ConsumerKind
	Key            uint32
	Op, OwnerEpoch uint64
}

func (RevertOffset) Append(b []byte) []byte { return b }

type consumerKey struct {
	kind galgo.ConsumerKind
	key  uint32
}

// replacedOffset is what a consumer had before the auto-commit at op. No checkpoint has it, so it must not affect how an op is applied.
type replacedOffset struct {
	op, offset uint64
	found      bool
}

// noteReplaced is called before the store of an op.
func (c *consumers) noteReplaced(s StoreOffset, op uint64) {
	if !s.Monotone {
		delete(c.replaced, consumerKey{s.Kind, s.Key})
		return
	}
	if c.replaced == nil {
		c.replaced = map[consumerKey]replacedOffset{}
	}
	offset, found := c.get(s.Kind, s.Key)
	c.replaced[consumerKey{s.Kind, s.Key}] = replacedOffset{op, offset, found}
}

// ReversalOf returns the write that restores the offset, or nil if the auto-commit is not its last applied write.
func ReversalOf(m *Machine, r RevertOffset) WriteBody {
	switch before, ok := m.consumers.replaced[consumerKey{r.Kind, r.Key}]; {
	case !ok || before.op != r.Op:
		return nil
	case before.found:
		return StoreOffset{Kind: r.Kind, Key: r.Key, Offset: before.offset, OwnerEpoch: r.OwnerEpoch}
	}
	return DeleteOffset{Kind: r.Kind, Key: r.Key, OwnerEpoch: r.OwnerEpoch}
}

// ConflictsWith reports whether an uncommitted op writes the same offset. A body that cannot be decoded may do so.
func (r RevertOffset) ConflictsWith(operation uint8, body []byte) bool {
	switch operation {
	case OpStoreOffset:
		s, err := DecodeStoreOffset(body)
		return err != nil || s.Kind == r.Kind && s.Key == r.Key
	case OpDeleteOffset:
		d, err := DecodeDeleteOffset(body)
		return err != nil || d.Kind == r.Kind && d.Key == r.Key
	}
	return false
}
