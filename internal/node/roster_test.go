package node

import (
	"testing"

	"galgo/internal/broker"
)

func TestBundlingByTheVersionOfTheLinks(t *testing.T) {
	for version, want := range []broker.Bundling{broker.BundlesUnknown, broker.BundlesRefused, broker.BundlesRefused, broker.BundlesApplied} {
		if got := bundling(uint16(version)); got != want {
			t.Errorf("version %d: %d, want %d", version, got, want)
		}
	}
}
