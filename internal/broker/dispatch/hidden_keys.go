package dispatch

import (
	"context"
	"slices"

	"galgo"
	"galgo/internal/broker/await"
	"galgo/internal/message/batch"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition/queue"
)

// Iggy's SDKs hash a key and do not send it. Until orderHiddenKeys has decided, a message that may be one of theirs has one of
// these in place of a key.
const (
	// olderDoubt is older than the queue, so no check has seen who has sent it.
	olderDoubt = queue.AnyKey - 1 - iota
	// newerDoubt hides a key only if its topic has schema.HiddenKeys, which is settled before such a message is stored.
	newerDoubt
)

func (s *scanner) doubtOf(b batch.Batch) uint64 {
	if b.BaseTimestamp() < s.checkedSince {
		return olderDoubt
	}
	return newerDoubt
}

// orderHiddenKeys replaces the doubts of a scan.
func (r *runner) orderHiddenKeys(found *scanner) {
	has := func(key uint64) bool {
		return slices.ContainsFunc(found.Runs, func(run queue.Run) bool { return run.Key == key })
	}
	if !has(olderDoubt) && !has(newerDoubt) {
		return
	}
	older, newer, mayChange := r.keysForDoubts()
	if mayChange && has(newerDoubt) { // This node may not know yet what another has settled.
		ctx, cancel := context.WithCancel(r.ctx)
		defer cancel()
		defer r.clock.AfterFunc(changesTimeout, cancel).Stop()
		await.True(ctx, &r.waiter, r.service.cfg.Backend.Fresh) // A queue goes on even while the metadata has no quorum.
		older, newer, _ = r.keysForDoubts()
	}
	var runs []queue.Run
	for _, run := range found.Runs {
		switch run.Key {
		case olderDoubt:
			run.Key = older
		case newerDoubt:
			run.Key = newer
		}
		runs = queue.AppendRun(runs, run)
	}
	found.Runs = runs
}

// keysForDoubts gives older messages the empty key where those SDKs cannot have placed them, so they hold back only each other.
func (r *runner) keysForDoubts() (older, newer uint64, mayChange bool) {
	view, empty := r.fetcher.View(), queue.HashKey([]byte{})
	t, exists := view.TopicOf(r.source.Partition)
	if !exists || !view.Level().Has(schema.SettledKeys) {
		return empty, 0, false
	}
	hashes, _ := t.Options.SettledHashes()
	switch {
	case hashes&schema.HiddenKeys != 0:
		return queue.AnyKey, queue.AnyKey, false
	case hashes.Has(galgo.KeyHashIggy):
		return queue.AnyKey, 0, view.ChecksKeys(t)
	case t.Partitions == 1:
		return queue.AnyKey, 0, false
	}
	return empty, 0, false
}
