// Package socket makes the short reads and writes of a TCP connection cheaper, in the server's own process.
//
// A usual system call wakes the monitor of Go's runtime, which then moves the other goroutines to another thread: with
// single messages that costs a tenth of the rate or more. Go's sockets never block, so their calls can be raw ones, of
// which the runtime knows nothing. Only Linux has them, and no build with the race detector: that needs the usual calls
// to see the order of events.
//
// The price is that the monitor, which goes to sleep when the process is idle, sleeps on until the next timer is due.
// Meanwhile it preempts no goroutine, and does not poll the network while all processors are busy. A node has a timer
// every 10 ms. A program that links the client or a test server may have none for seconds, so raw calls are off until
// AllowRaw is called.
package socket
