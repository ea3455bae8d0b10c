package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

// Locate returns the offset at which a poll of a partition would begin, and the end of the partition. from is the first
// message, an offset or a time; [galgo.FromLast] means the end. Locate transfers no message, so no quota delays it.
// It needs the permission to poll.
func (a Admin) Locate(ctx context.Context, stream, topic galgo.Identifier, partition uint32, from galgo.PollingStrategy) (offset, end uint64, err error) {
	found, err := a.locate(ctx, describe("locate in", stream, "/", topic, "/", partition), stream, topic, []PollStart{{partition, from}})
	if err != nil {
		return 0, 0, err
	}
	return found[0].From, found[0].To, nil
}

// PollStart is where a poll of a partition begins.
type PollStart struct {
	Partition uint32
	From      galgo.PollingStrategy
}

// LocateAll is Locate for several partitions, and returns the range from each offset to the end. Cold data is searched much
// sooner this way, because the searches wait for the store together.
func (a Admin) LocateAll(ctx context.Context, stream, topic galgo.Identifier, starts ...PollStart) ([]OffsetRange, error) {
	return a.locate(ctx, describe("locate in", stream, "/", topic), stream, topic, starts)
}

func (a Admin) locate(ctx context.Context, call string, stream, topic galgo.Identifier, starts []PollStart) ([]OffsetRange, error) {
	if err := checkTarget(call, stream, topic); err != nil {
		return nil, err
	}
	targets := make([]wire.LocateTarget, len(starts))
	for i, s := range starts {
		if targets[i] = (wire.LocateTarget{Partition: s.Partition, Strategy: s.From}); s.From.Kind == galgo.PollFirst {
			targets[i].Strategy = galgo.FromOffset(0) // Only the search for an offset passes the gaps of compaction.
		}
	}
	found, err := searchTogether(ctx, a.c, call, wire.CommandLocate, targets, wire.DecodeLocations, func(some []wire.LocateTarget) schema.Body {
		return wire.LocateRequest{Consumer: galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)}, Stream: stream, Topic: topic, Targets: some}
	})
	var ranges []OffsetRange
	for i, l := range found {
		ranges = append(ranges, OffsetRange{starts[i].Partition, l.Offset, l.End})
	}
	return ranges, err
}

// searchesMax is how many searches of one request a server lets wait for its store at a time.
const searchesMax = 32

// searchTogether returns a result for each target. The first search of a large partition may need all the time of a request,
// so the targets of one that the server refuses are asked for one by one. The server keeps its progress.
func searchTogether[Target, Result any](
	ctx context.Context, c *Client, name string, command wire.Command, targets []Target, decode func([]byte) ([]Result, error), body func([]Target) schema.Body,
) (all []Result, _ error) {
	var wholeRefused time.Time
	for aloneUntil := 0; len(all) < len(targets); {
		some := targets[len(all):min(len(all)+searchesMax, len(targets))]
		if len(all) < aloneUntil {
			some = some[:1]
		} else {
			wholeRefused = time.Time{}
		}
		k := c.calls.newCall(name, command, body(some))
		k.splittable, k.wholeRefused = len(some) > 1, wholeRefused
		switch found, err := runQuery(ctx, c, k, command, decode); {
		case k.splittable && (refused(err, galgo.CodeTransientNotAccepted) || errors.Is(err, ErrRetryBudget)):
			aloneUntil, wholeRefused = len(all)+len(some), k.refusedSince
		case err != nil:
			return nil, err
		case len(found) != len(some):
			return nil, &Error{Call: name, Err: fmt.Errorf("%w: %d results for %d partitions", ErrProtocol, len(found), len(some))}
		default:
			if all = append(all, found...); !k.refusedSince.IsZero() { // It has counted once, and the node may be another by now.
				wholeRefused = time.Time{}
			}
		}
	}
	return all, nil
}
