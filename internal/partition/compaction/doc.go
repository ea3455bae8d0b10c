// Package compaction decides which messages of a partition are obsolete, and builds the segments without them. It
// changes no segment itself: the primary of the partition proposes its results as operations, so that all replicas get
// the same bytes, and nothing in this package is part of a stored format.
//
// A pass has two phases. A Marker reads the segments and marks each message for which a newer one has the same key, and
// the tombstones that have expired, and the messages of aborted transactions. Each Run then rewrites some consecutive segments as one.
//
// Messages without a key stay, and so does the newest committed message of the partition. Without it, the offsets could end in a
// gap, which Kafka's clients do not pass.
//
// A pass takes Config.Memory and one bit for each message, however many keys there are. Its time grows linearly.
//
// The methods do a bounded amount of work and I/O each, so that they can run as the jobs of an event loop. They must not
// run concurrently.
package compaction
