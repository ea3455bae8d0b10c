package client

import (
	"context"
	"errors"
	"fmt"

	"galgo"
	"galgo/internal/protocol/iggy/wire"
)

// Locate returns the offset at which a poll of a partition would begin, and the end of the partition. from is the first
// message, an offset or a time; [galgo.FromLast] means the end. Locate transfers no message, so no quota delays it.
// It needs the permission to poll. A server without the commands for readers responds with CodeInvalidCommand or
// CodeFeatureUnavailable.
func (a Admin) Locate(ctx context.Context, stream, topic galgo.Identifier, partition uint32, from galgo.PollingStrategy) (offset, end uint64, err error) {
	found, err := a.locate(ctx, describe("locate in", stream, "/", topic, "/", partition), stream, topic, []uint32{partition}, from)
	if err != nil {
		return 0, 0, err
	}
	return found[0].From, found[0].To, nil
}

// LocateAll is Locate for several partitions, and returns the range from each offset to the end. A time in cold data is found
// much sooner this way, because the searches wait for the store together.
func (a Admin) LocateAll(ctx context.Context, stream, topic galgo.Identifier, partitions []uint32, from galgo.PollingStrategy) ([]OffsetRange, error) {
	return searchTogether(partitions, func(some []uint32) ([]OffsetRange, error) {
		return a.locate(ctx, describe("locate in", stream, "/", topic), stream, topic, some, from)
	})
}

func (a Admin) locate(ctx context.Context, call string, stream, topic galgo.Identifier, partitions []uint32, from galgo.PollingStrategy) ([]OffsetRange, error) {
	if err := checkTarget(call, stream, topic); err != nil {
		return nil, err
	}
	if from.Kind == galgo.PollFirst { // Only the search for an offset passes the gaps of compaction.
		from = galgo.FromOffset(0)
	}
	body := wire.LocateRequest{Consumer: galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)}, Stream: stream, Topic: topic, Targets: targetsAt(partitions, from)}
	found, err := query(ctx, a.c, call, wire.CommandLocate, body, wire.DecodeLocations)
	switch {
	case err != nil:
		return nil, err
	case len(found) != len(partitions):
		return nil, &Error{Call: call, Err: fmt.Errorf("%w: %d locations for %d partitions", ErrProtocol, len(found), len(partitions))}
	}
	ranges := make([]OffsetRange, len(found))
	for i, l := range found {
		ranges[i] = OffsetRange{partitions[i], l.Offset, l.End}
	}
	return ranges, nil
}

// searchesMax is how many searches of one request a server lets wait for its store at a time.
const searchesMax = 32

// searchTogether returns a result for each partition. The first search of a large partition may need all the time of a
// request, so once a request has run out of it, each further one has a single partition. The server keeps its progress.
func searchTogether[T any](partitions []uint32, search func([]uint32) ([]T, error)) (all []T, _ error) {
	for size := searchesMax; len(partitions) > 0; {
		n := min(size, len(partitions))
		switch found, err := search(partitions[:n]); {
		case n > 1 && errors.Is(err, ErrRetryBudget):
			size = 1
		case err != nil:
			return nil, err
		default:
			all, partitions = append(all, found...), partitions[n:]
		}
	}
	return all, nil
}
