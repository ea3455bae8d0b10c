package client

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"galgo"
	"galgo/client/clienttest"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

// disconnectFor makes the server unreachable for many retry budgets.
func disconnectFor(s *clienttest.Server) {
	s.Refuse(errors.New("no route to host"))
	s.HangUp()
	time.AfterFunc(10*time.Minute, func() { s.Refuse(nil) })
}

// offerValues scripts a topic of one partition, which returns one value at a time, and a group that has the client as its member.
func offerValues(s *clienttest.Server, values ...string) {
	at := func(offset uint64) []byte {
		if offset >= uint64(len(values)) {
			return poll(0)
		}
		return poll(offset, values[offset])
	}
	hasPartitions(s, 1)
	s.Script(wire.CommandLocate, clienttest.OK(wire.AppendLocations(nil, []wire.Location{{Incarnation: 1, End: uint64(len(values)), Commit: wire.NoCommit}})))
	s.Script(wire.CommandSyncConsumerGroup, clienttest.OK(schema.GroupAssignment{Generation: 1, Partitions: []uint32{0}}.Append(nil)))
	s.Script(wire.CommandRelease, clienttest.OK(wire.AppendLocations(nil, nil)))
	s.Script(wire.CommandStoreConsumerOffset, clienttest.OK(nil))
	s.Handle(wire.CommandPollMessages, func(r *clienttest.Request) clienttest.Answer {
		asked, _ := wire.DecodePollMessagesRequest(r.Body)
		return clienttest.OK(at(asked.Strategy.Value))
	})
	s.Handle(wire.CommandFetch, func(r *clienttest.Request) clienttest.Answer {
		asked, _ := wire.DecodeFetchRequest(r.Body)
		prefix, batches, _ := wire.DecodePollPrefix(at(asked.Targets[0].Strategy.Value))
		sections := []wire.FetchSection{{CurrentOffset: prefix.CurrentOffset, Count: prefix.Count, Bytes: uint32(len(batches))}}
		return clienttest.OK(append(wire.AppendFetchSections(nil, sections), batches...))
	})
}

func TestReaderOutlastsAnOutage(t *testing.T) {
	want, errEnd := []string{"a", "cut", "b", "c", "end"}, errors.New("end")
	for _, cfg := range []ReaderConfig{{}, {Group: "g"}, {Group: "g", ManualCommit: true}} {
		bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
			offerValues(s, want...)
			var got []string
			outages := 0
			cfg.Topics, cfg.OnOutage = []string{"orders.events"}, func(error) { outages++ }
			r, err := NewReader(c, cfg)
			noError(t, err)
			err = r.Run(t.Context(), func(_ context.Context, record *galgo.Record) error {
				got = append(got, string(record.Value))
				switch string(record.Value) {
				case "cut":
					disconnectFor(s)
				case "end":
					return errEnd
				}
				return nil
			})
			if !errors.Is(err, errEnd) || !slices.Equal(got, want) {
				t.Errorf("read %v, then %v; want all records", got, err)
			}
			if outages < 10 {
				t.Errorf("told of the outage %d times, want once for each retry budget", outages)
			}
			noError(t, r.Close(t.Context()))
		})
	}
}

func TestOutageEndsWithTheContextAndTheClient(t *testing.T) {
	bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
		offerValues(s)
		r, err := NewReader(c, ReaderConfig{Topics: []string{"orders.events"}})
		noError(t, err)
		defer r.Close(t.Context())
		disconnectFor(s)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		defer cancel()
		_, err = r.Next(ctx)
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("error %v, want that the context ended", err)
		}
		time.AfterFunc(time.Minute, func() { c.Close() })
		_, err = r.Next(t.Context())
		if !errors.Is(err, ErrClosed) {
			t.Errorf("error %v, want that the client was closed", err)
		}
	})
}
