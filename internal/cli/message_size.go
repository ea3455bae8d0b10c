package cli

import (
	"context"
	"errors"
	"fmt"

	"galgo"
	"galgo/client"
	"galgo/internal/cli/human"
	"galgo/internal/message/batch"
)

// messageMax is the size of the largest message that a server takes: a frame, less the room for the headers of a request.
const messageMax = 64<<20 - 1<<10

// These limit a batch of an import.
const (
	sendBatchMessages = 1000
	sendBatchBytes    = 1 << 20
)

var errMessageTooLarge = fmt.Errorf("a message has at most %s bytes, its key and headers included", human.Number(messageMax-batch.FrameHeaderSize))

func sizeInBatch(m galgo.Message) int {
	return batch.FrameHeaderSize + len(m.Payload) + len(m.UserHeaders)
}

func checkMessageSize(m galgo.Message) error {
	if size := sizeInBatch(m); size > messageMax {
		return fmt.Errorf("the message has %s bytes; %w", human.Number(uint64(size-batch.FrameHeaderSize)), errMessageTooLarge)
	}
	return nil
}

// explainLargeBatch adds a possible cause to the error of a send. A server sends no reason with a refusal, and closes the
// connection after a request that exceeds its message_bus.max_message_size.
func explainLargeBatch(err error, size int) error {
	const lowestLimit = 64<<10 - 1<<10
	if errors.Is(err, &galgo.Error{Code: galgo.CodeTooBigMessagePayload}) {
		return fmt.Errorf("%w\nthe batch has %s bytes, and a node takes at most a sixteenth of its memory; send less at a time, or give the node more memory",
			err, human.Number(uint64(size)))
	}
	if size <= lowestLimit || !errors.Is(err, client.ErrRetryBudget) && !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	return fmt.Errorf("%w\nthe batch has %s bytes; if the server is up, check that its message_bus.max_message_size is larger", err, human.Number(uint64(size)))
}
