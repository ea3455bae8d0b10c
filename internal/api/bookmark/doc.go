// Package bookmark lets a reader that polls by offset detect that its partition has changed.
// Offsets are reused after a purge, in a topic or partition that was recreated under the same name,
// and after a restore. No response of the client protocol shows that.
//
// So the reader remembers the last message that it received, and checks that this message is still
// at its offset. It checks after a poll, so that the check covers what the poll returned. A check
// is an ordinary poll, and works with any release of the server. If retention or compaction has deleted
// the message, no newer message may have a lower offset.
//
// Most polls need no check. Each batch has a later timestamp than the one before, and a new
// partition has later timestamps than the old one, unless the clock was set back before it was
// recreated. So:
//
//   - A reader that lags checks once, and records the timestamp of the partition's last message.
//     Batches up to that timestamp belong to the same partition.
//   - A reader at the end polls by timestamp, for messages newer than its last one. In an
//     unchanged partition, the result begins at the next offset.
package bookmark
