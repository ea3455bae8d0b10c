// Package bookmark tells a reader that goes by offsets whether a partition is still the one that it
// has read. Offsets are given out again after a purge, in a topic or partition that was made anew
// under the same name, and after a restore. No answer of the client protocol shows that.
//
// So the reader remembers the last message that it got, and looks whether that message is still at
// its offset. It looks after a poll, so that the answer covers what the poll returned. Ordinary
// polls are all it takes, with any release of the server.
package bookmark
