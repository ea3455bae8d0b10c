package cli

import (
	"context"
	"time"

	"galgo"
	"galgo/internal/message/record"
)

const (
	clockLeadMax        = 10 * time.Second // either way; less is the usual delay of a send
	clockNotePartitions = 16
)

// noteClocks says if a time selects other messages by the producers' clocks than by the server's, for which scripts may
// have been written. It looks at the message that was stored then, and leaves errors to the read.
func noteClocks(ctx context.Context, e *env, topic partitionRef, partitions uint32, µs uint64) bool {
	for id := range min(partitions, clockNotePartitions) {
		b, err := topic.withPartition(id).read(ctx, galgo.FromTimestamp(µs), 1)
		if err == nil && b.Len() == 0 {
			b, err = topic.withPartition(id).read(ctx, galgo.FromLast(), 1)
		}
		if err != nil {
			return false
		}
		for m := range b.Messages() {
			var r galgo.Record
			new(record.Decoder).Decode(m, &r)
			stored, asked := timeOfMicros(m.ServerTimestamp), timeOfMicros(µs)
			if lead := r.Time.Sub(stored).Abs(); m.Timestamp != 0 && lead > clockLeadMax && (r.Time.After(stored) || r.Time.Before(asked) != stored.Before(asked)) {
				e.say("A message's own time differs by %v from when it was stored. --clock server goes by the latter.", lead.Round(time.Second))
				return true
			}
		}
	}
	return false
}
