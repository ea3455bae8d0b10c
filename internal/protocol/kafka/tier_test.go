package kafka

import (
	"testing"

	"galgo/internal/broker/fetch"
	"galgo/internal/partition"
)

func TestOffsetsOfTheTier(t *testing.T) {
	for _, c := range []struct {
		uploadedEnd, coldEnd, first uint64
		local, tiered               int64
	}{{0, 0, 100, 100, -1}, {20, 0, 103, 103, 119}, {20, 10, 103, 110, 119}, {20, 10, 120, 120, -1}} {
		s, span := partition.Snapshot{Remote: true, UploadedBytes: c.uploadedEnd, UploadedEnd: c.uploadedEnd, ColdEnd: c.coldEnd}, fetch.Span{First: c.first}
		local, _ := tierOffset(&s, 100, span, listLocalStart)
		tiered, _ := tierOffset(&s, 100, span, listTieredEnd)
		if local.offset != c.local || tiered.offset != c.tiered {
			t.Errorf("%+v: got %d and %d", c, local.offset, tiered.offset)
		}
	}
}
