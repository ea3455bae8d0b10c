package client

import (
	"context"
	"time"

	"galgo"
)

// strayPause is how many times the duration of a search for misplaced keys its result is used at least.
const strayPause = 20

// writerStrays is what a Writer knows of the misplaced keys of a topic.
type writerStrays struct {
	strayKeys
	topic   TopicRef
	expires time.Time
}

// strayPartitions returns the further partitions that need a record, which is none unless it deletes a misplaced key. The
// caller holds the mutex, which is released while the server is asked.
func (w *Writer) strayPartitions(ctx context.Context, r *galgo.Record, now time.Time) ([]uint32, error) {
	if !r.Tombstone || r.Key == nil || w.cfg.ManualPartitions || w.closed {
		return nil, nil
	}
	t, err := w.topic(ctx, r, now)
	if err != nil || t.count < 2 {
		return nil, err
	}
	ref, s := t.ref, t.strays
	if known := s.topic == ref; !known || now.After(s.expires) {
		t.strays.expires = time.Now().Add(writerTopicTTL) // Other callers need not wait.
		w.mu.Unlock()
		found, err := w.findStrays(ctx, ref, known)
		w.mu.Lock()
		if err == nil {
			s, t.strays = found, found
		} else if !known {
			return nil, err
		}
	}
	return s.of(r.Key), nil
}

func (w *Writer) findStrays(ctx context.Context, ref TopicRef, isRefresh bool) (s writerStrays, _ error) {
	begun, checking := time.Now(), ctx
	if isRefresh {
		var cancel context.CancelFunc
		checking, cancel = context.WithTimeout(ctx, refreshTimeout)
		defer cancel()
	}
	check, err := w.client.Admin().CheckKeys(checking, ref)
	switch {
	case refused(err, galgo.CodeUnauthorized): // The server is older, or the send reports it.
		err = nil
	case err == nil && check.Suspects != nil:
		s.strayKeys, err = w.client.Admin().findStrays(ctx, ref, check, nil)
	}
	s.topic, s.expires = ref, time.Now().Add(max(writerTopicTTL, strayPause*time.Since(begun)))
	return s, err
}

// addCopies adds a tombstone to further partitions. Write and Flush report their failures, but not their offsets.
func (w *Writer) addCopies(t *writerTopic, r galgo.Record, now time.Time, call *writeCall, partitions []uint32) (err error) {
	to := recipient{call: call}
	if call != nil {
		to.slot = uint32(len(call.stored) - 1)
	}
	for _, r.Partition = range partitions {
		if err == nil && r.Partition < t.count && r.Partition != t.keyHash.Partition(r.Key, t.count) {
			err = w.addTo(t, &r, true, now, to)
		}
	}
	return err
}
