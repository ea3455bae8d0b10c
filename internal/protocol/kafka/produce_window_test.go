package kafka

import (
	"errors"
	"runtime"
	"testing"
	"testing/synctest"

	"galgo/internal/message/compression"
	"galgo/internal/protocol/kafka/records"
)

func TestBatchWaitsForADecoderOutsideItsWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slots := compression.NewSlots[records.Decoder](0, func() func() { return func() {} })
		p := &production{request: request{server: &Server{data: &dataState{decoders: slots}}}, limited: t.Context()}
		w := newWindows(1).of(0)
		waiting, other := &parsedBatch{delivery: &delivery{of: p, deliveryState: deliveryState{window: w}}}, &delivery{of: p, deliveryState: deliveryState{window: w}}
		for round, want := range []error{errLeftWindow, nil} {
			var busy *records.Decoder
			for d := slots.TryAcquire(1); d != nil; d = slots.TryAcquire(1) {
				busy = d
			}
			waiting.enterWindow(0)
			var err error
			go func() { _, err = waiting.acquireDecoder(1) }()
			synctest.Wait()
			entered := other.enterWindow(0)
			slots.Release(busy, 1)
			synctest.Wait()
			if entered != (round == 0) || !errors.Is(err, want) {
				t.Fatalf("round %d: another batch enters: %v; the waiting one gets %v, want %v", round, entered, err, want)
			}
			if entered {
				other.leaveWindow()
			}
		}
	})
}

func TestEachPartitionHasAWindowWhileItIsInUse(t *testing.T) {
	all := newWindows(1)
	held := make([]*window, 5000)
	for group := range held {
		held[group] = all.of(uint64(group))
		if !held[group].TryAcquire(1) {
			t.Fatalf("the window of group %d is full at first", group)
		}
	}
	runtime.GC()
	for group := range held {
		if all.of(uint64(group)).TryAcquire(1) {
			t.Fatalf("group %d has a second window", group)
		}
	}
	clear(held)
	for left := len(held); left > 0; runtime.GC() {
		all.mu.Lock()
		left = len(all.byGroup)
		all.mu.Unlock()
	}
}
