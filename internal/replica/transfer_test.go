package replica

import (
	"testing"

	"galgo/internal/vsr"
)

func TestAChunkIsReadOnceForRepeatedRequests(t *testing.T) {
	exec, o := new(manual), vsr.Offer{Op: 1, Size: 2}
	c := Transfer{host: new(Host), comparer: new(comparer), offers: []offered{{Offer: o}}}
	c.host.cfg.Executor = exec
	for range 3 {
		c.read(vsr.Transfer{To: 1, Offer: o, Length: 1})
		c.read(vsr.Transfer{To: 1, Offer: o, Length: 1, Offset: 1})
		c.read(vsr.Transfer{To: 2, Offer: o, Length: 1})
	}
	if len(exec.jobs) != 3 {
		t.Errorf("%d reads wait, want 3", len(exec.jobs))
	}
}
