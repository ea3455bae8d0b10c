package node

import (
	"testing"

	"galgo/internal/replica"
)

func TestOnlyDamagedMetadataMakesANodeUnready(t *testing.T) {
	if why := whyBehind(&replica.Status{Group: 1, Led: true, Verdict: replica.Disputed}); why != "" {
		t.Errorf("a partition: %s", why)
	}
	if why := whyBehind(&replica.Status{Group: 1, Moving: true, Transferring: true}); why != "" {
		t.Errorf("a replica that moves here keeps the node from being ready: %s", why)
	}
	if why := whyBehind(&replica.Status{Group: 1, Holes: 2}); why != "" {
		t.Errorf("a partition with holes: %s", why)
	}
	if why := whyBehind(&replica.Status{Holes: 2}); why != "its log has 2 corrupt ops" {
		t.Errorf("metadata with holes: %q", why)
	}
	if whyBehind(&replica.Status{Led: true, Verdict: replica.Disputed}) == "" {
		t.Error("ready without metadata")
	}
}
