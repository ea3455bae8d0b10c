package socket

// Backlog is what the kernel knows of the bytes that were written to a connection. It is zero except for TCP on Linux.
type Backlog struct {
	Unsent int
	Closed bool // The peer has closed at least its own direction.

	unacknowledged, reset bool
}

// IsBehind reports whether further bytes may not reach the peer.
func (b Backlog) IsBehind() bool { return b.Unsent > 0 || b.Closed }
