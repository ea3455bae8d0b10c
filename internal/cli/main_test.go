package cli

import (
	"testing"

	"galgo/internal/testenv"
)

func TestMain(m *testing.M) {
	testenv.OverlapWaits()
	m.Run()
}
