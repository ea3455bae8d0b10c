// Package batch defines the format of a batch of messages, and encodes, validates and slices
// batches. A batch has the same bytes on the wire, in the write-ahead log, in memory, in a segment
// and in a poll response, unless the server stores it compressed. Released servers have stored this format, so it never changes.
package batch
