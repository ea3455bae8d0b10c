package client

import (
	"context"
	"fmt"

	"galgo"
	"galgo/internal/protocol/iggy/wire"
)

// Locate returns the offset at which a poll of a partition would begin, and the end of the partition. from is the first
// message, an offset or a time; [galgo.FromLast] means the end. Locate transfers no message, so no quota delays it.
// It needs the permission to poll. A server without the commands for readers responds with CodeInvalidCommand or
// CodeFeatureUnavailable.
func (a Admin) Locate(ctx context.Context, stream, topic galgo.Identifier, partition uint32, from galgo.PollingStrategy) (offset, end uint64, err error) {
	call := describe("locate in", stream, "/", topic, "/", partition)
	if err := checkTarget(call, stream, topic); err != nil {
		return 0, 0, err
	}
	if from.Kind == galgo.PollFirst { // Only the search for an offset passes the gaps of compaction.
		from = galgo.FromOffset(0)
	}
	body := wire.LocateRequest{Consumer: galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)}, Stream: stream, Topic: topic, Targets: targetsAt([]uint32{partition}, from)}
	found, err := query(ctx, a.c, call, wire.CommandLocate, body, wire.DecodeLocations)
	switch {
	case err != nil:
		return 0, 0, err
	case len(found) != 1:
		return 0, 0, &Error{Call: call, Err: fmt.Errorf("%w: %d locations for one partition", ErrProtocol, len(found))}
	}
	return found[0].Offset, found[0].End, nil
}
