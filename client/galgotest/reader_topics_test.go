package galgotest_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"galgo"
	"galgo/client"
	"galgo/internal/api/adminapi"
	"galgo/internal/protocol/iggy/wire"
)

// createTopics makes topics whose one record has their name.
func (s *shop) createTopics(n int) (names []string) {
	var creating sync.WaitGroup
	for i := range n {
		names = append(names, fmt.Sprint("shop.t", i))
		creating.Go(func() {
			_, err := s.admin.CreateTopic(s.Context(), shopID, client.TopicSpec{Name: fmt.Sprint("t", i), Partitions: 1})
			if err != nil {
				s.Error(err)
			}
		})
	}
	creating.Wait()
	s.writeNames(names...)
	return names
}

func (s *shop) writeNames(topics ...string) {
	w := client.NewWriter(s.admin, client.WriterConfig{})
	for _, name := range topics {
		s.must(w.Send(s.Context(), galgo.Record{Topic: name, Value: []byte(name)}, nil))
	}
	s.must(w.Close(s.Context()))
}

// wantEachOnce reads to the end.
func (s *shop) wantEachOnce(r *client.Reader, topics int) {
	s.Helper()
	seen := map[string]bool{}
	record, err := r.Next(s.Context())
	for ; err == nil; record, err = r.Next(s.Context()) {
		if record.Topic != string(record.Value) || seen[record.Topic] {
			s.Fatalf("read %s of %s", describe(record, err), record.Topic)
		}
		seen[record.Topic] = true
	}
	if err != io.EOF || len(seen) != topics {
		s.Fatalf("read %d of %d topics, and then %v", len(seen), topics, err)
	}
}

func (s *shop) watchRequests(see func(*wire.RequestHeader)) {
	s.options = []client.Option{client.WithDialer(func(ctx context.Context, addr string) (net.Conn, error) { return dialThrough(ctx, addr, see) })}
}

func TestManyTopicsShareFetchesAndJoins(t *testing.T) {
	inShop(t, 1, func(s *shop) {
		names := s.createTopics(300) // More than a connection may have polls.
		var fetches, joins atomic.Int32
		s.watchRequests(func(h *wire.RequestHeader) {
			switch {
			case h.Command == wire.CommandFetch, h.Command == wire.CommandFetchTopics:
				fetches.Add(1)
			case h.Operation == wire.CommandJoinConsumerGroup.Operation():
				joins.Add(1)
			}
		})
		for _, group := range []string{"", "g"} {
			r := s.reader(client.ReaderConfig{Topics: names, Group: group, End: client.End()})
			s.wantEachOnce(r, len(names))
			s.must(r.Close(s.Context()))
		}
		s.wantEachOnce(s.reader(client.ReaderConfig{Topics: names, Group: "g", End: client.End()}), 0)
		if fetches.Load() > 100 || joins.Load() > 100 {
			s.Errorf("three readers have sent %d fetches and %d single joins", fetches.Load(), joins.Load())
		}
	})
}

func TestManyTopicsAreReadFromANodeWithoutJointFetches(t *testing.T) {
	inShop(t, 1, func(s *shop) {
		names := s.createTopics(40)
		s.watchRequests(func(h *wire.RequestHeader) {
			if h.Command == wire.CommandFetchTopics || h.Command == wire.Command(adminapi.SurveyTopics.Command) {
				h.Command = 9999
			}
		})
		s.wantEachOnce(s.reader(client.ReaderConfig{Topics: names, End: client.End()}), len(names))
	})
}

func TestAReaderFollowsTheTopicsThatMatch(t *testing.T) {
	for _, group := range []string{"", "g"} {
		t.Run("group "+group, func(t *testing.T) {
			inShop(t, 1, func(s *shop) {
				s.createTopics(20)
				match := func(name string) bool { return strings.HasPrefix(name, "shop.t") }
				r := s.reader(client.ReaderConfig{Topics: []string{}, Match: match, Group: group, Start: client.End()})
				s.lag(r)
				s.write(0, "of another topic")
				s.node.CreateTopic("shop.t-new", 1)
				s.writeNames("shop.t-new")
				s.want(r, "shop.t-new")

				s.must(s.admin.DeleteTopic(s.Context(), shopID, galgo.NamedID("t3")))
				s.writeNames("shop.t4")
				s.want(r, "shop.t4")
				s.node.CreateTopic("shop.t3", 1)
				s.writeNames("shop.t3")
				s.want(r, "shop.t3")
			})
		})
	}
}
