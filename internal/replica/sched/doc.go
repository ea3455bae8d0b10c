// Package sched defines how an event loop schedules work: I/O queues for jobs that must not block the event loop,
// retries and backoff that are counted in ticks, and the detection of process pauses. It starts no goroutine and reads
// only the clocks that it is given, so the simulator controls all of it.
package sched
