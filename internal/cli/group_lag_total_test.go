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
