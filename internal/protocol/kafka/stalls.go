package kafka

import "galgo/internal/broker"

// stalls reports to the memory pools what a connection holds while it waits for its client, so that
// they can close a stalled connection that keeps others waiting.
type stalls struct {
	reading *broker.Transfer // the frame that is being read

	// These belong to the goroutine that writes. All requests in flight keep their memory until their response is written.
	room, growth, response *broker.Transfer
}

func newStalls(c *connection) stalls {
	s, address := c.server, c.conn.Address
	return stalls{
		reading:  s.room.NewTransfer(address, c.Close),
		room:     s.room.NewTransfer(address, c.Close),
		growth:   s.growth.NewTransfer(address, c.Close),
		response: c.conn.NewResponseTransfer(c.Close),
	}
}

// begin starts a wait for the client. response is the size of the response in bytes.
func (s *stalls) begin(response int) {
	slack := min(response, broker.WritePiece)
	s.room.Begin(0, slack)
	s.growth.Begin(0, slack)
	if response > smallFrame {
		s.response.Begin(int64(response), slack)
	}
}

func (s *stalls) moved(bytes int) {
	s.room.Moved(bytes)
	s.growth.Moved(bytes)
	s.response.Moved(bytes)
}

func (s *stalls) end(response int) {
	s.room.End(0)
	s.growth.End(0)
	if response > smallFrame {
		s.response.End(int64(response))
	}
}
