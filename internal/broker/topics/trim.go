package topics

import (
	"log/slog"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/fetch"
	"galgo/internal/metadata"
)

// ActionTrim names a trim in the audit log, whichever protocol has asked for it.
const ActionTrim = "DeleteRecords"

// CheckWrite refuses a write to a mirrored partition, and with deletes also to a protected one. The metadata's log does not
// decide such a write, so it first calls refresh: another node may just have promoted or protected the topic.
func CheckWrite(c *broker.Conn, group uint64, deletes bool, refresh func() bool) error {
	if !deletes && !c.View().IsMirroredGroup(group) {
		return nil
	}
	if !refresh() {
		return Refusal(galgo.CodeTransientNotAccepted, "")
	}
	view := c.View()
	p, exists := view.PartitionOf(group)
	if !exists {
		return galgo.Errorf(galgo.CodePartitionNotFound, "the partition has just been deleted")
	}
	switch t, _ := view.TopicOf(p); {
	case view.IsMirroredGroup(group):
		return view.MirrorRefusal(t)
	case deletes && view.IsProtected(t):
		stream, _ := view.Stream(galgo.NumericID(t.Stream))
		return Refusal(galgo.CodeTopicProtected, broker.Entry{Stream: stream, Topic: t}.FullName())
	}
	return nil
}

// Trim deletes the messages of a partition below an offset, or all for -1, and returns the first offset that is left. The offsets
// are Kafka's, which go on after a purge. The caller waits for the audit log.
func (e Editor) Trim(t broker.Entry, index int32, below int64, refresh func() bool) (first int64, _ error) {
	fetcher, name := e.Conn.Fetcher(), t.FullName()
	l, code := fetcher.OpenLog(e.Who.Actor, t.Topic, uint32(index), metadata.RuleDeleteTopic)
	err := Refusal(code, name)
	if err != nil && code != galgo.CodeUnauthorized {
		return -1, err
	}
	if err == nil {
		err = e.deleteBelow(t, &l, below, refresh)
	}
	code, _ = galgo.CodeOf(err)
	e.Audit(ActionTrim, code, name, slog.Int("partition", int(index)), slog.Int64("offset", below))
	if err != nil {
		return -1, err
	}
	var span fetch.Span
	code = e.Conn.Retry(e.Context, func() (code galgo.Code) {
		span, code = fetcher.ReadLog(e.Context, &l, galgo.FromFirst(), 0, 0, nil)
		return code
	})
	if code.Retriable() { // The other code would say that nothing is deleted.
		return -1, Refusal(galgo.CodeTransientNotCommitted, name)
	}
	return int64(span.First), Refusal(code, name)
}

func (e Editor) deleteBelow(t broker.Entry, l *fetch.Log, below int64, refresh func() bool) error {
	err := CheckWrite(e.Conn, l.Group(), true, refresh)
	if err != nil {
		return err
	}
	if t.Topic.Options.Configs.KeepsAll() {
		return galgo.Errorf(galgo.CodeInvalidCommand, "the cleanup.policy of the topic lacks delete; a tombstone deletes a key")
	}
	// As a uint64, -1 means all records, and other negative offsets lie beyond the end.
	return Refusal(e.Conn.Fetcher().DeleteRecords(e.Context, l, uint64(below)), t.FullName())
}
