package formation

import "testing"

func TestAdmittedDiskAwaitsNoFounder(t *testing.T) {
	// The peers know a boot number of the former disk with its node id.
	if got := Next(Disk{Formatted: true, Admitted: true}, Flags{Founders: 3}, Reports{BootSeen: 9}).Action; got != TakePart {
		t.Errorf("got %d, want %d", got, TakePart)
	}
}

// A cluster with fixed members admits nobody.
func TestDeniedReplacementGoesOnAsAFounder(t *testing.T) {
	denied := Reports{Denied: true, Peers: []Peer{{Connected: true, Accepted: true, Phase: Joined}}}
	if got := Next(Disk{Asked: true}, Flags{Founders: 3, Replace: true}, denied).Action; got != Replace {
		t.Errorf("got %d, want %d", got, Replace)
	}
}

// Its first boot number must be above all generations of the lost disk, which only a peer that has accepted it has told.
func TestInheritingDiskAwaitsTheOtherFounder(t *testing.T) {
	for accepted, want := range map[bool]Action{false: Wait, true: Replace} {
		r := Reports{Inherits: true, Peers: []Peer{{Connected: true, Accepted: accepted, Phase: Joined}}}
		if got := Next(Disk{Asked: true}, Flags{Founders: 2, Replace: true}, r).Action; got != want {
			t.Errorf("accepted: %v; got %d, want %d", accepted, got, want)
		}
	}
}
