package galgotest_test

import (
	"context"
	"net"
	"sync"
	"testing"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/testutil/testenv"
)

// visit runs a member that reads nothing, and returns its lag.
func (s *shop) visit(cfg client.ReaderConfig) uint64 {
	s.Helper()
	r := s.reader(cfg)
	lag := s.lag(r)
	s.must(r.Close(s.Context()))
	return lag
}

func (s *shop) wantVisitToLag(cfg client.ReaderConfig, want uint64) {
	s.Helper()
	if lag := s.visit(cfg); lag != want {
		s.Fatalf("a member of %s has %d records to read, want %d", cfg.Group, lag, want)
	}
}

func TestStartOfAGroupIsDecidedOnce(t *testing.T) {
	testenv.Long(t)
	inShop(t, 2, func(s *shop) {
		s.write(0, "old", "old", "old")
		_, err := s.admin.CreateConsumerGroup(s.Context(), shopID, ordersID, "created before")
		s.must(err)
		groups := []struct {
			name   string
			start  func() client.Position
			manual bool
			old    uint64 // the old records that it reads
		}{
			{"end", client.End, false, 0},
			{"manual", client.End, true, 0},
			{"created before", client.End, false, 0},
			{"last", func() client.Position { return client.Last(1) }, false, 1},
			{"now", func() client.Position { return client.AtTime(time.Now()) }, true, 0},
			{"beyond the end", func() client.Position { return client.AtOffset(100) }, false, 0},
		}
		wantNew := func(records uint64) {
			s.Helper()
			for _, g := range groups {
				s.wantVisitToLag(client.ReaderConfig{Group: g.name, Start: g.start(), ManualCommit: g.manual}, g.old+records)
			}
		}
		wantNew(0)
		s.write(0, "a", "b")
		s.write(1, "the partition was empty", "at the start")
		wantNew(4)
		s.must(s.admin.CreatePartitions(s.Context(), shopID, ordersID, 1))
		s.write(2, "the partition", "is new")
		wantNew(6)
	})
}

func TestGroupWithoutAnyCommitSkipsNothing(t *testing.T) {
	inShop(t, 1, func(s *shop) {
		cfg := client.ReaderConfig{Group: "g", Start: client.End()}
		s.wantVisitToLag(cfg, 0)
		s.write(0, "the topic was empty")
		s.wantVisitToLag(cfg, 1)
		s.must(s.admin.PurgeTopic(s.Context(), shopID, ordersID))
		s.write(0, "a purge deletes", "the commits")
		s.wantVisitToLag(cfg, 2)
		s.must(s.admin.DeleteConsumerGroup(s.Context(), shopID, ordersID, galgo.NamedID("g")))
		s.wantVisitToLag(cfg, 0)
	})
}

func TestLaterMemberSkipsNothing(t *testing.T) {
	inShop(t, 2, func(s *shop) {
		cfg := client.ReaderConfig{Group: "g", Start: client.End()}
		first := s.reader(cfg)
		s.lag(first)
		s.write(0, "a")
		s.write(1, "b")
		second := s.reader(cfg)
		if lag := s.lag(second); lag != 1 {
			s.Errorf("the second member has %d records to read, want 1", lag)
		}
	})
}

// The first member is held before one of its requests until a second one has looked at the group. Neither may take the
// partitions that have no commit yet for empty ones, and read their old records.
func TestMembersThatStartTogetherReadNoOldRecords(t *testing.T) {
	for name, c := range map[string]struct{ held, until wire.Command }{
		"before the join":    {wire.CommandJoinConsumerGroup, wire.CommandJoinConsumerGroup},
		"before the commits": {wire.CommandStoreConsumerOffset, wire.CommandGetConsumerOffset},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t, 4)
			for p := range uint32(4) {
				s.write(p, "old")
			}
			_, err := s.admin.CreateConsumerGroup(s.Context(), shopID, ordersID, "g")
			s.must(err)
			member := func(at wire.Command, do func()) *client.Reader {
				do = sync.OnceFunc(do)
				s.options = []client.Option{client.WithDialer(func(ctx context.Context, addr string) (net.Conn, error) {
					return dialThrough(ctx, addr, func(h *wire.RequestHeader) {
						if h.EffectiveCommand() == at {
							do()
						}
					})
				})}
				return s.reader(client.ReaderConfig{Group: "g", Start: client.End()})
			}
			held, released := make(chan struct{}), make(chan struct{})
			first := member(c.held, func() { close(held); <-released })
			second := member(c.until, func() { close(released) })
			var starting sync.WaitGroup
			start := func(r *client.Reader) {
				starting.Go(func() {
					lags, err := r.Lag(t.Context())
					for _, l := range lags {
						if l.Lag != 0 {
							t.Errorf("partition %d begins at offset %d, want its end", l.Partition, l.Next)
						}
					}
					if err != nil {
						t.Error(err)
					}
				})
			}
			start(first)
			<-held
			start(second)
			starting.Wait()
		})
	}
}
