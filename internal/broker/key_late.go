package broker

import (
	"galgo"
	"galgo/internal/broker/fetch"
	"galgo/internal/broker/validation"
	"galgo/internal/message/batch"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
)

// CheckLateBatch is for the primary of a partition, and judges a batch whose keys no node has checked. If its topic has been fenced
// for an ordered queue since, the check of the backlog has missed it too. A refusal for being late would fail producers that place
// their keys well, so the keys decide.
func CheckLateBatch(view *metadata.View, group uint64, b batch.Batch) galgo.Code {
	p, exists := view.PartitionOf(group)
	if !exists {
		return galgo.CodeOK
	}
	rule := keyRuleOf(view, RefOf(p))
	if rule.topic == nil {
		return galgo.CodeOK
	}
	moves := rule.topic.Options.KeyMoves()
	switch {
	case moves.Step == schema.MoveFenced:
		return galgo.CodeTransientNotAccepted
	case moves.Fences == 0 || !view.ChecksKeys(rule.topic):
		return galgo.CodeOK
	}
	switch left, err := rule.fittingStored(b); {
	case err != nil:
		return galgo.CodeInvalidFormat
	case left.IsEmpty():
		return partition.CodeKeysMoved
	case left != rule.hashes: // A shard cannot wait for the metadata. The retry, or any other send, narrows the hashes.
		return galgo.CodeTransientNotAccepted
	}
	return galgo.CodeOK
}

// fittingStored is fit for a batch of unknown origin. It goes by the messages alone, as the check of a backlog does.
func (r *keyRule) fittingStored(b batch.Batch) (schema.KeyHashes, error) {
	left, configs := r.hashes, r.topic.Options.Configs
	mayHide, anyTombstones := configs.MayHideKeys(), configs.Compacted()
	err := validation.EachKey(b, func(_ int, k validation.Keyed) bool {
		hidden := mayHide && k.Message != nil && fetch.MayHideKey(k.Key, k.ID)
		switch {
		case hidden && fetch.IsStrayCopy(k.Message, r.topic.Partitions):
			left = 0
		case hidden:
			left = left.FittingHidden()
		case !k.IsTombstone || !anyTombstones:
			left = r.fitting(left, k.Key)
		}
		return !left.IsEmpty()
	})
	return left, err
}
