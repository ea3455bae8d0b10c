package cli

import "testing"

func TestALagWithoutCommitAndEndIsPartial(t *testing.T) {
	for want, end := range map[string]*uint64{"at least 2 messages": nil, "2 messages": new(uint64)} {
		total := lagTotal{messages: 2}
		if total.add(&lagView{NoCommit: true, Unknown: true, End: end}); total.String() != want {
			t.Errorf("got %v, want %s", total, want)
		}
	}
}

func TestOverCountsOnlyWhatRetentionHasLeft(t *testing.T) {
	var total lagTotal
	total.add(&lagView{NoCommit: true, Unknown: true, first: 990, End: new(uint64(1000))})
	if checkLag("g", total, 10) != nil || checkLag("g", total, 9) == nil {
		t.Errorf("%+v", total)
	}
}
