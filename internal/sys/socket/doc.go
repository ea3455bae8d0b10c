// Package socket makes short reads and writes on a TCP connection cheaper, in galgo's own
// program. It also tells whether written bytes have left.
//
// An ordinary system call wakes the Go runtime's sysmon thread, which then moves the other
// goroutines to another thread. With single messages, that costs 10% of the throughput or more.
// Go's sockets never block, so they can use raw system calls, which bypass the scheduler. This is
// done only on Linux, and not under the race detector, which needs the ordinary calls to order
// events.
//
// The price is that sysmon, which sleeps while the process is idle, keeps sleeping until the next
// timer is due. Meanwhile it preempts no goroutine, and does not poll the network while all CPUs
// are busy. A node has frequent timers, and a load generator is never idle. A program that links the client or a test server may
// have none for seconds, so raw calls are off until AllowRaw is called.
package socket
