package cli

import (
	"fmt"

	"galgo"
	"galgo/internal/batch"
)

// messageMax is the size of the largest message that a server takes: a frame, less the room for the headers of a request.
const messageMax = 64<<20 - 1<<10

var errMessageTooLarge = fmt.Errorf("a message has at most %s bytes, its key and headers included", withCommas(messageMax-batch.FrameHeaderSize))

func sizeInBatch(m galgo.Message) int {
	return batch.FrameHeaderSize + len(m.Payload) + len(m.UserHeaders)
}

func checkMessageSize(m galgo.Message) error {
	if size := sizeInBatch(m); size > messageMax {
		return fmt.Errorf("the message has %s bytes; %w", withCommas(uint64(size-batch.FrameHeaderSize)), errMessageTooLarge)
	}
	return nil
}
