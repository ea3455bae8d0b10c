// Package cli is galgo's command line. [Run] runs one command and returns the exit status.
//
// A command (type command) has a function that gets a context, its environment (type env) and its
// arguments. Data goes to stdout as a table or as JSON, without colours. Messages for people go to
// stderr, so that output can be piped. Only cobra.go uses cobra.
//
// # Files
//
// To add a command, write one like those in stream.go and add it to root.go.
//
//   - the frame of all commands: run.go, root.go, cobra.go, exit.go (exit statuses and hints),
//     output.go, parse.go, identify.go (which stream, topic, group or user an argument names), lose.go
//     (questions before something is deleted), missing.go and diagnose.go (the reason for a refusal), words.go
//     and cells.go (amounts for people), letters.go and flag_values.go;
//   - the connection to the server: globals.go (flags, sign-in), transport.go, profile.go (what is
//     remembered between commands), login.go, context.go, terminal.go;
//   - the server itself: server.go, node.go, gc.go;
//   - what a server has: stream.go, topic.go, option.go, partition.go, message.go, send.go, poll.go, offset.go,
//     group.go, user.go, permissions.go, token.go;
//   - data out and in: export*.go, import*.go, lines.go, progress.go;
//   - what a server says of itself: health.go, system.go, stats.go, snapshot.go, cluster.go, stepdown.go;
//   - data directories: inspect.go, inspect_files.go, verify.go, readonly.go;
//   - for packages: manual.go (manual pages), commit.go;
//   - load and faults: bench*.go with histogram.go, demo*.go with parent_*.go, sim*.go.
package cli
