package config

import (
	"strings"
	"testing"
)

func TestFitPartitions(t *testing.T) {
	for set, want := range map[int]int{0: 43_690, 100_000: 100_000} {
		c := Default()
		c.Metadata.PartitionsMax = set
		if c.FitMemory(&Sources{of: map[string]Source{}}, 1<<30); c.Metadata.PartitionsMax != want {
			t.Errorf("set to %d, it is %d with 1 GiB of memory, want %d", set, c.Metadata.PartitionsMax, want)
		}
	}
}

func TestCompactionFitsTheBudget(t *testing.T) {
	for memory, want := range map[ByteSize]ByteSize{256 << 20: 12 << 20, 8 << 30: 64 << 20} {
		c := Default()
		c.FitMemory(&Sources{of: map[string]Source{}}, memory)
		if got := c.DataMaintenance.Compaction.Memory; got != want {
			t.Errorf("with %v of memory it has %v, want %v", memory, got, want)
		}
	}
}

func TestSizeLimitsFollowTheMemory(t *testing.T) {
	for _, want := range []struct {
		memory, batch, request ByteSize
		advice                 string
	}{
		{256 << 20, 16 << 20, 64 << 20, "more memory: its 256 MiB allow 16 MiB"},
		{1 << 30, 64 << 20, 64 << 20, "message_bus.max_message_size"},
		{0, 64 << 20, 64 << 20, "message_bus.max_message_size"},
	} {
		c := Default()
		c.Memory = want.memory
		batch, request := c.BatchLimit(), c.ProduceRequestLimit()
		if batch.Bytes != int(want.batch) || request.Bytes != int(want.request) || !strings.Contains(batch.Advice(), want.advice) {
			t.Errorf("got %d, %d and %q, want %+v", batch.Bytes, request.Bytes, batch.Advice(), want)
		}
	}
}
