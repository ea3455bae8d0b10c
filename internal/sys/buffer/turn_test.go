package buffer

import (
	"runtime"
	"testing"
	"testing/synctest"
	"time"
)

// alone is a size of which no two share the memory.
const alone = 3 * LargeSize

func takeTurns(t *testing.T) {
	SetOversize(LargeSize)
	t.Cleanup(func() {
		SetOversize(0)
		SetCeiling(0)
	})
}

// admitted looks once, after a collection.
func admitted(use Use, size int) bool {
	turns.collector.reset()
	turn := TryAdmit(use, size, 0)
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
	takeTurns(t)
	for _, first := range []Use{Serve, Lead, Export, Follow, Copy} {
		for second, want := range map[Use]bool{Serve: false, Lead: false, Export: first == Lead, Follow: first == Lead, Copy: true} {
			SetOversize(LargeSize)
			b := Admit(first, alone, 0).Make()
			if admitted(second, alone) != want {
				t.Errorf("use %d beside use %d: admitted is %v, want %v", second, first, !want, want)
			}
			runtime.KeepAlive(b)
		}
	}
}

func TestReplicationIsNextAfterAReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		takeTurns(t)
		refuse := func() {
			read, began := Admit(Serve, alone, 0).Make(), time.Now()
			if TryAdmit(Follow, alone, time.Minute) != nil || time.Since(began) > 0 {
				t.Errorf("a frame is admitted beside a reader, or stops its connection for %v", time.Since(began))
			}
			runtime.KeepAlive(read)
		}
		refuse()
		if admitted(Serve, alone) || admitted(Lead, alone) || admitted(Export, alone) {
			t.Error("replication is overtaken")
		}
		if !admitted(Serve, LargeSize) {
			t.Error("an ordinary batch waits for replication")
		}
		if !admitted(Follow, alone) || !admitted(Serve, alone) {
			t.Error("replication does not get its turn, or keeps its claim after that")
		}
		refuse()
		time.Sleep(claimTime)
		if !admitted(Serve, alone) {
			t.Error("replication has given up, and keeps its claim")
		}
	})
}

func TestLongWaitCollectsRarely(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const wait = 10 * time.Second
		takeTurns(t)
		read := Admit(Serve, alone, 0).Make()
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		Admit(Serve, alone, wait)
		runtime.ReadMemStats(&after)
		runtime.KeepAlive(read)
		n := after.NumForcedGC - before.NumForcedGC
		if n > uint32(2*wait/collectPauseMax) {
			t.Errorf("%d collections in %v", n, wait)
		}
		if Admit(Serve, alone, wait) == nil {
			t.Error("the end of the turn is not noticed")
		}
	})
}

func TestOnlyOrdinarySizesGoOnWithoutRoom(t *testing.T) {
	takeTurns(t)
	SetCeiling(1)
	for _, size := range []int{LargeSize, alone} {
		if admitted(Copy, size) {
			t.Errorf("%d bytes of a frame are admitted above the ceiling", size)
		}
	}
	if Admit(Serve, LargeSize, 0) == nil || Admit(Serve, alone, 0) != nil {
		t.Error("an ordinary read is refused at its deadline, or an oversize one goes on")
	}
}
