package cli

import (
	"testing"

	"galgo/internal/testutil/testenv"
)

func TestMain(m *testing.M) {
	testenv.OverlapWaits()
	m.Run()
}
