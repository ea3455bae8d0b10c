package schema

import (
	"slices"

	"galgo"
	"galgo/internal/message/codec"
)

// Marks are not options that anybody can set. Iggy's description of a topic has no other place for a flag, and its
// clients ignore options that they do not know.
const (
	// MarkCatchingUp says that the responding node has yet to copy messages of the topic or stream, or that the nodes of one
	// of its partitions do not respond. Its sizes, counts and offsets are then too low.
	MarkCatchingUp = "catching_up"
	// MarkRestoring says that the topic is being restored from a backup.
	MarkRestoring = "restoring"
	// MarkMirror has the name of the mirror that copies the topic, until it is promoted.
	MarkMirror = "mirror"
	// MarkDeletesUnread says that the topic has a limit, and not ConfigKeepUnread, which Iggy's clients take for granted.
	MarkDeletesUnread = "deletes_unread"
	// MarkMayHide says that the count of messages may include some of aborted or open transactions.
	MarkMayHide = "may_hide_messages"
	// MarkPartitionBytes has ConfigRetentionBytes, of which the option of the size shows only the sum.
	MarkPartitionBytes = "partition_bytes"
)

// IsMark reports whether the key of an option is that of a mark.
func IsMark(key string) bool {
	return key == MarkCatchingUp || key == MarkRestoring || key == MarkMirror || key == MarkDeletesUnread || key == MarkMayHide || key == MarkPartitionBytes
}

// AddMark adds a mark to the derived options.
func (t *TopicInfo) AddMark(mark string) { t.SetMark(mark, galgo.BoolValue(true)) }

// SetMark is AddMark with a value.
func (t *TopicInfo) SetMark(mark string, value galgo.Value) {
	if derived, err := t.DerivedOptions.Entries(); err == nil {
		t.DerivedOptions = encodeSorted(append(derived, galgo.Header{Key: galgo.StringValue(mark), Value: value}))
	}
}

// HasMark reports whether the derived options have a mark.
func (t TopicInfo) HasMark(mark string) bool { return hasMark(t.DerivedOptions, mark) }

// AddMark adds a mark to the options, of which a stream has no others.
func (s *StreamInfo) AddMark(mark string) {
	s.Options = AppendOption(s.Options, mark, galgo.BoolValue(true))
}

// HasMark reports whether the options have a mark.
func (s StreamInfo) HasMark(mark string) bool { return hasMark(s.Options, mark) }

func hasMark(options codec.Options, mark string) bool {
	entries, _ := options.Entries()
	return slices.ContainsFunc(entries, func(o galgo.Header) bool { return string(o.Key.Data) == mark })
}
