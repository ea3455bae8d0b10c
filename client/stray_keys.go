package client

import (
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"time"

	"galgo"
	"galgo/internal/protocol/iggy/wire"
)

// strayKeysSlack keeps a small index from being built again often.
const strayKeysSlack = 10_000

// strayKeys is an index of the keys of a topic that have a value in another partition than their hash chooses.
type strayKeys struct {
	client *Client
	name   string
	topic  topicKey
	wanted map[string]bool // nil means all keys

	suspects
	holders    map[string][]uint32
	holdersMax int                   // Retention deletes keys unnoticed, so the index is built again when it has doubled.
	lastRead   map[uint32]recordMark // of each partition in the index
}

// suspects is the response to wire.CommandFindSuspects.
type suspects struct {
	KeyCheck
	keyPlacement
	Ends []uint64 `json:"ends"`
}

// keyPlacement is what decides the partition of a key.
type keyPlacement struct {
	Partitions uint32        `json:"partitions"`
	KeyHash    galgo.KeyHash `json:"key_hash"`
}

func (p keyPlacement) home(key []byte) uint32 { return p.KeyHash.Partition(key, max(p.Partitions, 1)) }

// recordMark tells a record from one that has its offset after a purge or a restore.
type recordMark struct {
	offset   uint64
	storedAt int64
}

// partitionsOf returns the partitions that may have a value for a key, beginning with that of its hash.
func (s *strayKeys) partitionsOf(buffer []uint32, key []byte) []uint32 {
	ids, others := append(buffer[:0], s.home(key)), s.holders[string(key)]
	if s.Pending {
		others = s.Suspects
	}
	for _, id := range others {
		if id != ids[0] {
			ids = append(ids, id)
		}
	}
	return ids
}

// update makes the index cover every record that was acknowledged before the call. It reads only what is new.
func (s *strayKeys) update(ctx context.Context) error {
	for begun := time.Now(); ; {
		found, err := s.awaitCheck(ctx)
		if err != nil {
			return err
		}
		connection := s.client.calls.pending.connection()
		if found.keyPlacement != s.keyPlacement || s.holders == nil || len(s.holders) > s.holdersMax {
			s.holders, s.lastRead = map[string][]uint32{}, map[uint32]recordMark{}
		}
		s.suspects = found
		s.forget(slices.DeleteFunc(slices.Sorted(maps.Keys(s.lastRead)), func(id uint32) bool { return inSorted(s.Suspects, id) }))
		if s.Pending || len(s.Suspects) == 0 {
			return nil
		}
		switch err := s.catchUp(ctx); {
		case refused(err, galgo.CodeUnauthorized):
			s.Pending = true
			return nil
		case err != nil, connection == s.client.calls.pending.connection(): // Another node may be behind the one that has checked.
			return err
		case time.Since(begun) > s.client.calls.retryBudget:
			return s.unavailable("the connection was lost during the search")
		}
	}
}

func (s *strayKeys) unavailable(why string) error {
	return &Error{Call: describe("search the keys of", s.name), Err: galgo.Errorf(galgo.CodeTransientNotAccepted, "%s; try again", why)}
}

// awaitCheck lets the server check the partitions up to the ends that they have at the first request.
func (s *strayKeys) awaitCheck(ctx context.Context) (last suspects, _ error) {
	for begun := time.Now(); ; {
		request := wire.SuspectsRequest{Stream: s.topic.stream, Topic: s.topic.topic, Ends: last.Ends}
		found, err := query(ctx, s.client, describe("search the keys of", s.name), wire.CommandFindSuspects, request, decodeJSON[suspects])
		switch {
		case err != nil:
			return found, explainAdmin(err)
		case last.More && found.keyPlacement != last.keyPlacement:
			found = suspects{} // The partitions that were cleared may have misplaced keys now.
		case !found.More:
			return found, nil
		}
		if last = found; time.Since(begun) > s.client.calls.retryBudget {
			return found, s.unavailable("the server has not checked all messages within the retry budget, and keeps its progress")
		}
	}
}

func inSorted(ids []uint32, id uint32) bool {
	_, found := slices.BinarySearch(ids, id)
	return found
}

// forget removes partitions, which are sorted, from the index.
func (s *strayKeys) forget(partitions []uint32) {
	if len(partitions) == 0 {
		return
	}
	for _, id := range partitions {
		delete(s.lastRead, id)
	}
	for key, ids := range s.holders {
		s.setHolders(key, slices.DeleteFunc(ids, func(id uint32) bool { return inSorted(partitions, id) }))
	}
}

func (s *strayKeys) setHolders(key string, ids []uint32) {
	if s.holders[key] = ids; len(ids) == 0 {
		delete(s.holders, key)
	}
}

func (s *strayKeys) catchUp(ctx context.Context) error {
	isNew := len(s.lastRead) == 0
	changed, err := s.read(ctx, s.Suspects)
	if len(changed) > 0 {
		s.forget(changed)
		_, err = s.read(ctx, changed)
	}
	if isNew {
		s.holdersMax = 2*len(s.holders) + strayKeysSlack
	}
	return err
}

// read continues in each partition at the record that was read last. It returns the partitions that no longer have that one.
func (s *strayKeys) read(ctx context.Context, partitions []uint32) (changed []uint32, _ error) {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	reader, err := s.newReader(partitions, stop)
	if err != nil {
		return nil, err
	}
	defer reader.Close(ctx) // It has nothing to commit.
	if err := retryOutages(ctx, reader.cfg.OnOutage, reader.prepare); err != nil {
		return nil, cmp.Or(context.Cause(ctx), err)
	}
	expected := map[uint32]recordMark{}
	for id, p := range reader.topics[0].partitions {
		if last, ok := s.lastRead[id]; ok {
			p.next, expected[id] = last.offset, last
		}
	}
	for {
		r, err := reader.Next(ctx)
		if err == io.EOF {
			return slices.Sorted(maps.Keys(expected)), nil
		} else if err != nil {
			return nil, cmp.Or(context.Cause(ctx), err)
		}
		mark := recordMark{r.Offset, r.StoredAt.UnixMicro()}
		if last, awaited := expected[r.Partition]; !awaited {
			s.lastRead[r.Partition] = mark
			s.add(r)
		} else if mark == last {
			delete(expected, r.Partition)
		}
	}
}

// newReader returns a reader that calls fail when an outage has used up the retry budget.
func (s *strayKeys) newReader(partitions []uint32, fail func(error)) (reader *Reader, err error) {
	return NewReader(s.client, ReaderConfig{
		Topics: []string{s.name}, Partitions: partitions, End: End(), ReuseRecords: true,
		OnLost: func(*LostError) {}, // What retention has deleted needs no tombstone.
		OnOutage: func(err error) {
			if !errors.Is(err, ErrThrottled) {
				fail(err)
			}
		},
		OnIdle: func() {
			for id, p := range reader.topics[0].partitions {
				if !p.refusedSince.IsZero() && time.Since(p.refusedSince) > s.client.calls.retryBudget {
					fail(s.unavailable(describe("cannot read partition", id)))
				}
			}
		},
	})
}

func (s *strayKeys) add(r *galgo.Record) {
	if r.Key == nil || s.wanted != nil && !s.wanted[string(r.Key)] || s.home(r.Key) == r.Partition {
		return
	}
	ids := s.holders[string(r.Key)]
	switch i, has := slices.BinarySearch(ids, r.Partition); {
	case has && r.Tombstone:
		s.setHolders(string(r.Key), slices.Delete(ids, i, i+1))
	case !has && !r.Tombstone:
		s.setHolders(string(r.Key), slices.Insert(ids, i, r.Partition))
	}
}
