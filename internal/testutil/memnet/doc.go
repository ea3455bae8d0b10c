// Package memnet is a network in memory, for tests that run whole nodes in one process
// and, in a bubble of testing/synctest, in virtual time. Hosts have names; connections
// between them are streams that take time, can be cut in either direction, and break
// when a host goes down.
//
// Bytes that are sent across a cut are not lost. They arrive when the cut heals, as TCP sends
// them again. An end that is not notified of a lost connection detects the loss through its own deadlines.
package memnet
