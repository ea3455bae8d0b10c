package node

import (
	"testing"

	"galgo/internal/shard"
)

func TestOnlyDamagedMetadataMakesANodeUnready(t *testing.T) {
	if why := whyBehind(&shard.Status{Group: 1, Led: true, Standing: shard.Disputed}); why != "" {
		t.Errorf("a partition: %s", why)
	}
	if why := whyBehind(&shard.Status{Group: 1, Holes: 2}); why != "" {
		t.Errorf("a partition with holes: %s", why)
	}
	if why := whyBehind(&shard.Status{Holes: 2}); why != "its log has 2 corrupt ops" {
		t.Errorf("metadata with holes: %q", why)
	}
	if whyBehind(&shard.Status{Led: true, Standing: shard.Disputed}) == "" {
		t.Error("ready without metadata")
	}
}
