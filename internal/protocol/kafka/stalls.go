package kafka

import "galgo/internal/broker/limits"

// stalls reports to the memory pools what a connection holds while it waits for its client, so that
// they can close a stalled connection that keeps others waiting.
type stalls struct {
	reading *limits.Transfer // the frame that is being read

	// These belong to the goroutine that writes. All requests in flight keep their memory until their response is written.
	requestMemory, decodedMemory, response *limits.Transfer
}

func newStalls(c *connection) stalls {
	s, address := c.server, c.conn.Address
	return stalls{
		reading:       s.requestMemory.NewTransfer(address, c.Close),
		requestMemory: s.requestMemory.NewTransfer(address, c.Close),
		decodedMemory: s.decodedMemory.NewTransfer(address, c.Close),
		response:      c.conn.NewResponseTransfer(c.Close),
	}
}

// begin starts a wait for the client. response is the memory that the response takes, in bytes.
func (s *stalls) begin(response int) {
	slack := min(response, limits.WritePiece)
	s.beginForRequests(slack)
	if response > smallFrame {
		s.response.Begin(int64(response), slack)
	}
}

// beginForRequests is begin for a response that takes no memory.
func (s *stalls) beginForRequests(slack int) {
	s.requestMemory.Begin(0, slack)
	s.decodedMemory.Begin(0, slack)
}

func (s *stalls) moved(bytes int) {
	s.requestMemory.Moved(bytes)
	s.decodedMemory.Moved(bytes)
	s.response.Moved(bytes)
}

func (s *stalls) end(response int) {
	s.requestMemory.End(0)
	s.decodedMemory.End(0)
	if response > smallFrame {
		s.response.End(int64(response))
	}
}
