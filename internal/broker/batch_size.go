package broker

import (
	"log/slog"

	"galgo"
)

// pollOverhead is what precedes the batches in the reply to a poll of Iggy's protocol, in bytes.
const pollOverhead = 272

// PollBatchesMax returns how many bytes of batches fit into the reply to a poll, in a frame of at most
// frameMax bytes. Every protocol rejects a larger batch, because clients could not poll it.
func PollBatchesMax(frameMax int) int { return frameMax - pollOverhead }

// BatchMax returns the size of the largest batch that a producer may send, without compression.
func (b *Broker) BatchMax() int { return PollBatchesMax(b.options.BatchBytes) }

// CheckBatchSize refuses a batch that is larger than BatchMax. It logs the error too, because Iggy's protocols carry only its code.
func (c *Conn) CheckBatchSize(size int) *galgo.Error {
	most := c.broker.BatchMax()
	if size <= most {
		return nil
	}
	err := galgo.Errorf(galgo.CodeTooBigMessagePayload, "the batch has %d bytes, and may have %d; %s", size, most, c.broker.options.BatchAdvice)
	c.Warn("a batch is too large, and is refused", slog.String("reason", err.Detail))
	return err
}
