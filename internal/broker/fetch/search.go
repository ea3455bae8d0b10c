package fetch

import (
	"context"
	"math"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/message/batch"
	"galgo/internal/metadata"
)

// searchBytes is what Lacks reads at most, in all partitions together.
const searchBytes = 16 << 20

// Lacks reports whether it has read all messages of the cluster, also those of open transactions, and none has matched. It checks no permission.
func (f *Fetcher) Lacks(ctx context.Context, view *metadata.View, matches func(batch.Frame) bool) bool {
	left, found := searchBytes, false
	visit := func(_ uint64, _ batch.Batch, m batch.Frame) { found = found || matches(m) }
	for p := range view.AllPartitions() {
		_, mayHaveMessages := f.backend.Stats(p.Group)
		for from, bytes := uint64(0), 0; mayHaveMessages; mayHaveMessages = bytes > 0 {
			request := backend.PollRequest{Strategy: galgo.FromOffset(from), Count: math.MaxUint32, Bytes: searchRead, Uncommitted: true}
			code := f.waiter.Retry(ctx, func() (code galgo.Code) {
				from, bytes, code = f.inspect(ctx, p, request, 0, visit)
				return code
			})
			left -= bytes
			if found || code != galgo.CodeOK || left < 0 {
				return false
			}
		}
	}
	return true
}
