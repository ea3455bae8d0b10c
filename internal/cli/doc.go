// Package cli is galgo's command line. [Run] runs one command and returns the exit status.
//
// A command (type command) has a function that gets a context, its environment (type env) and its
// arguments. Data goes to stdout as a table or as JSON, without colours. Messages for people go to
// stderr, so that output can be piped. Column names, JSON members and exit statuses are stable,
// because scripts rely on them.
//
// This package parses arguments and prints results. The work of galgo bench, demo, inspect and
// verify is done by the packages below it. To add a command, write one like those in stream.go and
// list it in rootCommand.
package cli
