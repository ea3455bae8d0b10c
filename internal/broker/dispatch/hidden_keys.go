package dispatch

import (
	"context"
	"slices"

	"galgo"
	"galgo/internal/broker/await"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition/queue"
)

// confirmHiddenKeys takes queue.AnyKey away from the messages of a scan, unless their topic may hide keys. The rules of its op may
// be older than that note.
func (r *runner) confirmHiddenKeys(found *scanner, rules *queue.Rules) {
	if !slices.ContainsFunc(found.Runs, func(run queue.Run) bool { return run.Key == queue.AnyKey }) {
		return
	}
	noted, mayChange := r.mayHideKeys()
	if mayChange { // Another node may have noted it, before it has stored one of these messages.
		ctx, cancel := context.WithCancel(r.ctx)
		defer cancel()
		defer r.clock.AfterFunc(changesTimeout, cancel).Stop()
		await.True(ctx, &r.waiter, r.service.cfg.Backend.Fresh) // A queue goes on even while the metadata has no quorum.
		noted, _ = r.mayHideKeys()
	}
	if noted {
		rules.HiddenKeys = true
		return
	}
	var runs []queue.Run
	for _, run := range found.Runs {
		if run.Key == queue.AnyKey {
			run.Key = 0
		}
		runs = queue.AppendRun(runs, run)
	}
	found.Runs = runs
}

func (r *runner) mayHideKeys() (noted, mayChange bool) {
	view := r.fetcher.View()
	t, exists := view.TopicOf(r.source.Partition)
	if !exists || !view.Level().Has(schema.SettledKeys) {
		return false, false
	}
	noted = t.Options.Configs.MayHideKeys()
	hashes, _ := t.Options.SettledHashes()
	return noted, !noted && hashes.Has(galgo.KeyHashIggy)
}
