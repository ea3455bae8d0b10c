package client

import (
	"cmp"
	"context"
	"slices"

	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

// KeyCheck says whether the keys of a topic are in the partitions that its [galgo.KeyHash] chooses. They are not if a
// producer has another hash or names partitions, or if partitions were added.
type KeyCheck struct {
	Compacted bool `json:"compacted"`
	Mixed     bool `json:"mixed"`    // some value is in another partition
	Complete  bool `json:"complete"` // all messages were checked, and none is
	More      bool `json:"more"`     // another check would get further
	Pending   bool `json:"pending"`  // readers may not get all messages of Suspects, as behind an open transaction
	// Suspects are the partitions of a compacted topic that have such a value, or are not checked to their end.
	Suspects []uint32 `json:"suspects,omitempty"`
}

// CheckKeys checks a further part of a compacted topic, or the newest messages of another. Any permission on the topic is
// enough.
func (a Admin) CheckKeys(ctx context.Context, topic TopicRef) (KeyCheck, error) {
	k := topic.key()
	return query(ctx, a.c, describe("check the keys of", topic.Name), wire.CommandCheckKeys, schema.TopicRequest{Stream: k.stream, Topic: k.topic}, decodeJSON[KeyCheck])
}

// DeleteKeys deletes the keys of records from a compacted topic, whichever producer has chosen their partitions. It stores
// each record as a tombstone in the partition of the topic's hash, as a [Writer] does, and in every other partition that has a
// value for the key. It returns where the tombstones are, also after an error.
//
// DeleteKeys reads the partitions that have misplaced keys, so pass many keys at once. Without the permission to poll, or
// while an open transaction hides messages, it writes to all of those instead.
func (a Admin) DeleteKeys(ctx context.Context, topic string, records ...galgo.Record) (stored []Stored, _ error) {
	if slices.ContainsFunc(records, func(r galgo.Record) bool { return r.Key == nil }) {
		return nil, &Error{Call: describe("delete keys of", topic), Err: galgo.Errorf(galgo.CodeInvalidCommand, "a record has no key")}
	}
	ref, err := a.c.FindTopic(ctx, topic)
	if err != nil {
		return nil, err
	}
	wanted := make(map[string]bool, len(records))
	for i := range records {
		wanted[string(records[i].Key)] = true
	}
	strays := strayKeys{client: a.c, name: ref.Name, topic: ref.key(), wanted: wanted}
	if err := strays.update(ctx); err != nil {
		return nil, err
	}
	w := NewWriter(a.c, WriterConfig{ManualPartitions: true})
	done := func(s Stored, err error) {
		if err == nil {
			stored = append(stored, s)
		}
	}
	for _, r := range records {
		r.Topic, r.Value, r.Tombstone = topic, nil, true
		for _, r.Partition = range strays.partitionsOf(nil, r.Key) {
			if err == nil {
				err = w.Send(ctx, r, done)
			}
		}
	}
	err = cmp.Or(w.Close(ctx), err)
	return stored, err
}
