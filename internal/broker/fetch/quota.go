package fetch

import (
	"context"

	"galgo/internal/metadata"
)

// IsThrottled reports whether AwaitQuota would wait.
func (f *Fetcher) IsThrottled(who metadata.Actor) bool {
	return f.service.cfg.Quotas.Delay(who, metadata.Consume) > 0
}

// AwaitQuota waits until a user may consume again, and lowers the size limit of the response to its quota. It returns
// false if the wait is too long. The caller must hold no memory.
func (f *Fetcher) AwaitQuota(ctx context.Context, who metadata.Actor, bytes int) (_ int, ok bool) {
	quotas := f.service.cfg.Quotas
	if f.IsThrottled(who) {
		f.waiter.Flush()
		f.DropReadAhead()
		if !quotas.Wait(ctx, who, metadata.Consume) {
			return 0, false
		}
		f.waiter.Begin()
	}
	return quotas.ResponseMax(who, bytes), true
}

// Charge counts messages towards the quota of the user who gets them.
func (f *Fetcher) Charge(who metadata.Actor, bytes int) {
	f.service.cfg.Quotas.Charge(who, metadata.Consume, bytes)
}
