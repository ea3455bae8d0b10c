// Package bookmark tells a reader that goes by offsets whether a partition is still the one that it
// has read. Offsets are given out again after a purge, in a topic or partition that was made anew
// under the same name, and after a restore. No answer of the client protocol shows that.
//
// So the reader remembers the last message that it got, and looks whether that message is still at
// its offset. It looks after a poll, so that the answer covers what the poll returned. Ordinary
// polls are all it takes, with any release of the server.
//
// Most polls need no such look. Each batch has a later time than the one before, and a new partition
// has later times than the old one, unless it was made anew after the clock was set back. So:
//
//   - A reader that is behind looks once, and notes the time of the partition's last message. Batches
//     up to that time are of the same partition.
//   - A reader at the end polls by time, for what is newer than its last message. In the same
//     partition that begins at the next offset.
package bookmark
