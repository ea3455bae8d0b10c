package client

import (
	"cmp"
	"context"
	"errors"
	"io"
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
	Pending   bool `json:"pending"`  // an open transaction keeps messages of Suspects from readers
	// Suspects are the partitions of a compacted topic that have such a value, or are not checked to their end.
	Suspects []uint32 `json:"suspects,omitempty"`
}

// CheckKeys checks a further part of a compacted topic, or the newest messages of another. Any permission on the topic is
// enough. An older server checks nothing.
func (a Admin) CheckKeys(ctx context.Context, topic TopicRef) (KeyCheck, error) {
	k := topic.key()
	check, err := query(ctx, a.c, describe("check the keys of", topic.Name), wire.CommandCheckKeys, schema.TopicRequest{Stream: k.stream, Topic: k.topic}, decodeJSON[KeyCheck])
	if !isUnsupported(err) {
		return check, err
	}
	details, err := a.c.Topic(ctx, k.stream, k.topic)
	return KeyCheck{Complete: topic.Partitions < 2, Compacted: slices.ContainsFunc(details.Options, func(o galgo.Header) bool {
		return o.Key.String() == galgo.OptionCompaction && o.Value.String() == "true"
	})}, err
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
	check, err := a.CheckKeys(ctx, ref)
	if refused(err, galgo.CodeUnauthorized) { // An older server does not tell this user whether the topic is compacted.
		check.Compacted = true
	} else if err != nil {
		return nil, err
	}
	strays, err := a.findStrays(ctx, ref, check, wanted)
	if err != nil {
		return nil, err
	}
	w := NewWriter(a.c, WriterConfig{ManualPartitions: true})
	done := func(s Stored, err error) {
		if err == nil {
			stored = append(stored, s)
		}
	}
	for _, r := range records {
		home := ref.KeyHash.Partition(r.Key, max(ref.Partitions, 1))
		r.Topic, r.Value, r.Tombstone = topic, nil, true
		for i, id := range append([]uint32{home}, strays.of(r.Key)...) {
			if r.Partition = id; err == nil && (i == 0 || id != home) {
				err = w.Send(ctx, r, done)
			}
		}
	}
	err = cmp.Or(w.Close(ctx), err)
	return stored, err
}

// strayKeys says which partitions may have a value for a key whose hash chooses another.
type strayKeys struct {
	holders map[string][]uint32
	unread  []uint32 // may have any key
}

func (s strayKeys) of(key []byte) []uint32 { return slices.Concat(s.holders[string(key)], s.unread) }

// findStrays completes a check, and searches for the wanted keys, or for all if that is nil.
func (a Admin) findStrays(ctx context.Context, topic TopicRef, check KeyCheck, wanted map[string]bool) (_ strayKeys, err error) {
	for check.More && err == nil {
		check, err = a.CheckKeys(ctx, topic)
	}
	if err != nil || check.Complete || !check.Compacted {
		return strayKeys{}, err
	}
	if check.Suspects == nil { // The server is older.
		check.Suspects = idsBelow(topic.Partitions)
	}
	if !check.Pending {
		holders := map[string][]uint32{}
		if err := a.readHolders(ctx, topic, check.Suspects, wanted, holders); !refused(err, galgo.CodeUnauthorized) {
			return strayKeys{holders: holders}, err
		}
	}
	return strayKeys{unread: check.Suspects}, nil
}

func (a Admin) readHolders(ctx context.Context, topic TopicRef, partitions []uint32, wanted map[string]bool, holders map[string][]uint32) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	reader, err := NewReader(a.c, ReaderConfig{
		Topics: []string{topic.Name}, Partitions: partitions, End: End(), ReuseRecords: true,
		OnLost: func(*LostError) {}, // What retention has deleted needs no tombstone.
		OnOutage: func(err error) {
			if !errors.Is(err, ErrThrottled) {
				stop(err)
			}
		},
	})
	if err != nil {
		return err
	}
	defer reader.Close(ctx) // It has nothing to commit.
	for {
		r, err := reader.Next(ctx)
		switch {
		case err == io.EOF:
			return nil
		case err != nil:
			return cmp.Or(context.Cause(ctx), err)
		}
		ids := holders[string(r.Key)]
		switch i, has := slices.BinarySearch(ids, r.Partition); {
		case r.Key == nil, wanted != nil && !wanted[string(r.Key)], topic.KeyHash.Partition(r.Key, max(topic.Partitions, 1)) == r.Partition:
		case has && r.Tombstone:
			holders[string(r.Key)] = slices.Delete(ids, i, i+1)
		case !has && !r.Tombstone:
			holders[string(r.Key)] = slices.Insert(ids, i, r.Partition)
		}
	}
}
