package membership

import "galgo/internal/vsr"

// Frame is a message on its way between two nodes.
//
// The methods From and To hide the fields of those names. Two more fields would make a frame larger than 128 bytes,
// and a closure that captures one would then cost a second allocation. So would methods with pointer receivers.
type Frame struct{ vsr.Message }

// NewFrame addresses a message.
func NewFrame(from, to NodeID, m vsr.Message) Frame {
	m.From, m.To = uint8(from), uint8(to)
	return Frame{m}
}

// From returns the node that has sent the frame.
func (f Frame) From() NodeID { return NodeID(f.Message.From) }

// To returns the node that the frame is for.
func (f Frame) To() NodeID { return NodeID(f.Message.To) }
