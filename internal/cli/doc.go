// Package cli is galgo's command line. [Run] runs one command and returns the exit status.
//
// A command (type command) has a function that gets a context, its environment (type env) and its
// arguments. Data goes to stdout as a table or as JSON, without colours. Messages for people go to
// stderr, so that output can be piped. Column names, JSON members and exit statuses are stable,
// because scripts rely on them.
//
// This package parses arguments and prints results; the packages below it have the work that needs
// no env. To add a command, write one like those in topic_stream.go and list it in rootCommand.
//
// The name of a file begins with its purpose. All commands share run.go, root.go, globals.go and these:
//
//	args     the tree of commands, flags, values, confirmations, and the words of other tools
//	connect  addresses, transports, contexts and logins
//	lookup   from arguments to streams, topics and partitions
//	output   tables, JSON and the terminal
//	errors   exit statuses, and the causes of failures
//
// The other files have the commands:
//
//	server   server, config, dev, demo
//	message  produce, consume, tail, message
//	topic    streams, topics, partitions, export and import, transactions
//	schema   the schema registry
//	group    consumer groups and offsets
//	queue    queues, dead letters and work
//	access   users, permissions, ACLs, tokens, the audit log
//	cluster  status, nodes, moves, clients, recovery
//	backup   backups, restores, the store
//	mirror   mirrors of other clusters
//	offline  inspect, verify and trust, which work on data directories
//	tool     bench, sim, mcp, the manual pages
package cli
