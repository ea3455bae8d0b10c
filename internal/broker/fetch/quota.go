package fetch

import (
	"context"

	"galgo/internal/broker/quota"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
)

// IsThrottled reports whether AwaitQuota would wait.
func (f *Fetcher) IsThrottled(who schema.Actor) bool {
	return f.service.cfg.Quotas.Delay(quota.Client{Actor: who}, policy.Consume) > 0
}

// AwaitQuota waits until a user may consume again, and lowers the size limit of the response to its quota. It returns
// false if the wait is too long. The caller must hold no memory.
func (f *Fetcher) AwaitQuota(ctx context.Context, who schema.Actor, bytes int) (_ int, ok bool) {
	quotas := f.service.cfg.Quotas
	f.overQuota = nil
	if f.IsThrottled(who) {
		f.waiter.Flush()
		f.DropReadAhead()
		if f.overQuota = quotas.Wait(ctx, quota.Client{Actor: who}, policy.Consume); f.overQuota != nil {
			return 0, false
		}
		f.waiter.Begin()
	}
	return quotas.ResponseMax(quota.Client{Actor: who}, bytes), true
}

// OverQuota returns the error of the wait in the last call of AwaitQuota.
func (f *Fetcher) OverQuota() error { return f.overQuota }

// Charge counts messages towards the quota of the user who gets them.
func (f *Fetcher) Charge(who schema.Actor, bytes int) {
	f.service.cfg.Quotas.Charge(quota.Client{Actor: who}, policy.Consume, float64(bytes))
}
