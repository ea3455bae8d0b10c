// Package iggy speaks the protocol of Apache Iggy, in both of its dialects: it reads frames from connections, and
// translates between them and package broker, which knows what requests mean. It knows no consensus, no log and no
// file.
//
//	server.go    listeners, connections, stopping
//	line.go      a connection, whatever it speaks
//	dialect.go   which dialect that is, and who speaks none
//	outbox.go    queues answers and writes them
//	options.go   settings and fixed bounds
//
// The dialect of 256-byte headers, protocol 0.11:
//
//	conn.go      which frames are read, and which get no answer
//	session.go   dispatch by operation; login.go, changes.go, writes.go (sends.go for those that wait for the node)
//	reads.go     dispatch of commands that are not replicated; system.go, polls.go, offsets.go
//	reply.go     replies and refusals; codes.go for codes that differ between releases of clients
//	routing.go   polls and offset writes over a second connection, for the session of the first
//
// The one before it, whose clients know neither sessions nor request numbers:
//
//	classic_conn.go      one request after the other; what the node does not decide at once is repeated here
//	classic_commands.go  all commands
//	classic_*.go         what they do, by subject
//
// Whatever a peer can make the server keep is counted: requests and polled messages against the byte budget, answers
// against the reply queue.
package iggy
