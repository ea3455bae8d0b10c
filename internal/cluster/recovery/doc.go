// Package recovery brings a cluster back that has lost a majority for good. "Recovery from a lost majority" in
// docs/internals/recovery.md has the steps, and the rules F1 to F9.
//
// Each survivor runs a [Survivor] instead of its engine. [Run] is the command: it connects to all of them, plans from their
// surveys, and has them prepare and commit the plan. It keeps nothing itself, so it may be interrupted and run again.
package recovery
