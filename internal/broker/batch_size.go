package broker

// pollOverhead is what precedes the batches in the reply to a poll of Iggy's protocol, in bytes.
const pollOverhead = 272

// PollBatchesMax returns how many bytes of batches fit into the reply to a poll, in a frame of at most
// frameMax bytes. Every protocol rejects a larger batch, because clients could not poll it.
func PollBatchesMax(frameMax int) int { return frameMax - pollOverhead }
