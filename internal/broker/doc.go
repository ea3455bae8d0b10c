// Package broker knows what clients ask of a server: what a login, a send, a poll or a commit means, and who
// may do it. It knows no protocol. Those that clients speak stand above it, side by side, and translate: from
// their bytes to its requests, and from its answers and codes to what their clients expect. What it needs of
// the node is a Backend.
//
// A protocol makes a Conn for each connection, and calls Begin before it serves a request and Done after it.
//
//	broker.go       what all connections share: places, the byte budget, start and stop
//	conn.go         a connection, and what the broker needs of its protocol
//	options.go      settings and fixed bounds
//	backend.go      what the node must do; cluster.go and stats.go have what it tells of itself
//	wait.go         waiting for the node; insist.go repeats for clients that do not
//	login.go        who signs in; throttle.go slows sources down whose passwords are wrong
//	session.go      what a login opens; registry.go knows which connection has it
//	detach.go       reports sessions whose connection is lost; silence.go finds members that fall silent
//	changes.go      changes of streams, topics, groups and users; secrets.go for those with a secret,
//	                once.go for callers without a session, tickets.go for how they prove who they are
//	sends.go        where a batch goes, and sending it; turns.go spreads batches over partitions
//	logs.go         partitions for clients that keep their own offsets: reads, waits, trims
//	offsets.go      offsets of consumers
//	polls.go        polls; claims.go and tenures.go for members of consumer groups, waits.go for polls that wait,
//	                ahead.go for those that go through files
//	queries.go      reads of the metadata: entities.go, system.go, diagnostics.go
//	catalog.go      streams, topics and groups by name, a page at a time
//	lag.go          how far consumer groups are behind; seek.go moves them, peek.go looks into partitions for both
//	reader.go       reads a topic in the order of time, for no consumer: reader_round.go; readers.go bounds all of them
//	counters.go     what happened, and served.go, by which protocols tell it; events.go writes the log
//	usage.go        how much of the places and the budget is taken; inventory.go, what the node holds
package broker
