package buffer

import (
	"runtime"
	"testing"
	"time"
)

// alone is a size of which no two share the memory.
const alone = 3 * LargeSize

func takeTurns(t *testing.T) {
	SetOversize(LargeSize)
	t.Cleanup(func() {
		SetOversize(0)
		SetCeiling(0)
		turns.open = nil
	})
}

// admitted looks once, after a collection.
func admitted(use Use, size int) bool {
	turns.collected = time.Time{}
	turn := Admit(use, size, 0)
	if turn != nil {
		turn.Bind(nil)
	}
	return turn != nil
}

func TestTurnLastsWhileAnythingRefersToItsBatch(t *testing.T) {
	takeTurns(t)
	turn := Admit(Follow, alone, 0)
	if admitted(Follow, alone) {
		t.Error("a second batch is admitted while the first is being read")
	}
	end := turn.Make()[alone-1:]
	if admitted(Follow, alone) {
		t.Error("a second batch is admitted while a part of the first is in use")
	}
	if !admitted(Follow, LargeSize) {
		t.Error("an ordinary batch waits for an oversize one")
	}
	copied := Grow(nil, alone)
	runtime.KeepAlive(end)
	if admitted(Follow, alone) {
		t.Error("a second batch is admitted while a copy of the first is in use")
	}
	runtime.KeepAlive(copied)
	if !admitted(Follow, alone) {
		t.Error("the turn has outlived its batch")
	}
}

func TestWhichUseWaitsForWhich(t *testing.T) {
	for _, first := range []Use{Serve, Lead, Follow, Copy} {
		takeTurns(t)
		turns.open = nil
		b := Admit(first, alone, 0).Make()
		for second, want := range map[Use]bool{Serve: false, Lead: false, Follow: first == Lead, Copy: true} {
			if admitted(second, alone) != want {
				t.Errorf("use %d beside use %d: admitted is %v, want %v", second, first, !want, want)
			}
		}
		runtime.KeepAlive(b)
	}
}

func TestNothingIsAdmittedWithoutRoom(t *testing.T) {
	takeTurns(t)
	SetCeiling(1)
	for _, size := range []int{LargeSize, alone} {
		if admitted(Copy, size) {
			t.Errorf("%d bytes are admitted above the ceiling", size)
		}
	}
}
