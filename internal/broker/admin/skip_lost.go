package admin

import (
	"log/slog"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/broker"
	"galgo/internal/broker/topics"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
)

const actionSkipLost = "skip lost segment"

// skipLost is allowed where a trim is, because the objects could still be put back from a copy.
func (c Caller) skipLost(r adminapi.LostSegment) (skipped adminapi.SkippedOffsets, _ error) {
	err := c.editTopics(func(e topics.Editor) error {
		t, err := managedTopic(e, r.Topic, actionSkipLost, policy.ACLDelete, metadata.RuleDeleteTopic)
		if err != nil {
			return err
		}
		skipped, err = c.skipLostIn(t.Topic, r)
		e.Audit(actionSkipLost, auditedCode(err), t.FullName(), slog.Uint64("partition", uint64(r.Partition)), slog.Uint64("offset", r.Offset))
		return err
	})
	if auditedCode(err) != galgo.CodeUnauthorized {
		c.Conn().AuditLog().Sync()
	}
	return skipped, err
}

func (c Caller) skipLostIn(t *metadata.Topic, r adminapi.LostSegment) (skipped adminapi.SkippedOffsets, err error) {
	view, skip := c.Conn().View(), c.Options().SkipLost
	p, exists := view.Partition(t, r.Partition)
	switch {
	case !exists:
		return skipped, broker.ErrorOf(galgo.CodePartitionNotFound)
	case skip == nil:
		return skipped, broker.ErrorOf(galgo.CodeFeatureUnavailable)
	}
	if err := topics.CheckWrite(c.Conn(), p.Group, true, func() bool { return true }); err != nil { // editTopics has refreshed.
		return skipped, err
	}
	if skipped.First, skipped.Last, err = skip(c.Context(), p.Group, r.Offset); err != nil {
		return skipped, galgo.Errorf(galgo.CodeInvalidCommand, "%v", err)
	}
	return skipped, nil
}
