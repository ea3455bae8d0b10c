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
	if got := Next(Disk{Asked: true}, Flags{Founders: 3, Replace: true, Secret: true}, denied).Action; got != Replace {
		t.Errorf("got %d, want %d", got, Replace)
	}
}
