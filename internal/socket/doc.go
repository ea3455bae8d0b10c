// Package socket makes the short reads and writes of a TCP connection cheaper, for clients and between nodes.
//
// A usual system call wakes the monitor of Go's runtime, which then moves the other goroutines to another thread: with
// single messages that costs a tenth of the rate or more. Go's sockets never block, so their calls can be raw ones, of
// which the runtime knows nothing. Only Linux has them, and no build with the race detector: that needs the usual calls
// to see the order of events.
package socket
