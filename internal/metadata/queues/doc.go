// Package queues is the metadata's table of queues: their names, owners and settings. What a queue has delivered is in the
// partitions of its topic. The rules that need other tables, such as permissions, are in package metadata.
package queues
