// Package bookmark lets a reader that has lost its connection detect that its partition has changed meanwhile. Offsets are
// reused after a purge, in a topic or partition that was recreated under the same name, and after a restore.
//
// So the reader remembers the last message that it received, and checks that this message is still at its offset. A check
// is an ordinary poll. If retention or compaction has deleted the message, no newer message may have a lower offset.
package bookmark
