package iggy

import (
	"testing"

	"galgo/internal/broker"
	"galgo/internal/protocol/iggy/wire"
)

func TestTheLargestBatchFillsAReply(t *testing.T) {
	const frameMax = 1 << 20
	if got := wire.HeaderSize + wire.PollPrefixSize + broker.PollBatchesMax(frameMax); got != frameMax {
		t.Errorf("the reply has %d bytes, want %d", got, frameMax)
	}
}
