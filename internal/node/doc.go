// Package node assembles one server from the engine, the router, the broker and the protocols. It
// owns what they leave out: goroutines, listeners, the data directory and periodic jobs.
//
// [Run] starts the parts from the disk up and stops them in reverse. No listener for clients opens
// before recovery has finished, and a stop takes at most shutdown_timeout.
package node
