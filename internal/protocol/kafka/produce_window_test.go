package kafka

import "testing"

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
