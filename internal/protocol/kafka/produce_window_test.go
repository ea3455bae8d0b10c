package kafka

import (
	"errors"
	"testing"
	"testing/synctest"

	"galgo/internal/message/compression"
	"galgo/internal/protocol/kafka/records"
)

func TestBatchWaitsForADecoderOutsideItsWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slots := compression.NewSlots[records.Decoder](func() func() { return func() {} })
		p := &production{request: request{server: &Server{data: &dataState{windows: newWindows(1), decoders: slots}}}, limited: t.Context()}
		waiting, other := &parsedBatch{delivery: &delivery{of: p}}, &delivery{of: p}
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
	p := &production{request: request{server: &Server{data: &dataState{windows: newWindows(1)}}}}
	batches := make([]delivery, 5000)
	for i := range batches {
		first, second := &batches[i], &delivery{of: p}
		first.of, first.group, second.group = p, uint64(i), uint64(i)
		if a, b := first.enterWindow(0), second.enterWindow(0); !a || b {
			t.Fatalf("the batches for group %d enter: %v and %v, want only the first", i, a, b)
		}
	}
	for i := range batches {
		batches[i].leaveWindow()
	}
	if n := len(p.server.data.windows.byGroup); n > 0 {
		t.Errorf("%d windows are left", n)
	}
}
