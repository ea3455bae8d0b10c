// Package mirrors is the metadata's table of mirrors, of the topics that they copy, and of the partitions that have stopped.
// The rules M1 to M18 are in docs/internals/decisions/0051-mirrors.md.
package mirrors
