package node

import (
	"testing"

	"galgo/internal/shard"
)

func TestOnlyDisputedMetadataMakesANodeUnready(t *testing.T) {
	if why := whyBehind(&shard.Status{Group: 1, Led: true, Standing: shard.Disputed}); why != "" {
		t.Errorf("a partition: %s", why)
	}
	if whyBehind(&shard.Status{Led: true, Standing: shard.Disputed}) == "" {
		t.Error("ready without metadata")
	}
}
