package galgotest_test

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"testing"

	"galgo"
	"galgo/client"
	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/testutil/testenv"
)

// newTable returns a compacted topic of two partitions, a writer whose requests pass through see, and the bytes that it has received.
func newTable(t *testing.T, see func(*wire.RequestHeader)) (*shop, *client.Writer, *atomic.Int64) {
	t.Parallel()
	s, received := newShop(t, 2), new(atomic.Int64)
	s.must(s.admin.Admin().AlterConfigs(t.Context(), orders, map[string]*string{"cleanup.policy": new("compact")}))
	w := client.NewWriter(s.client(client.WithDialer(func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := dialThrough(ctx, addr, see)
		return meteredConn{conn, received}, err
	})), client.WriterConfig{Topic: orders})
	t.Cleanup(func() { s.must(w.Close(context.Background())) })
	return s, w, received
}

type meteredConn struct {
	net.Conn
	received *atomic.Int64
}

func (c meteredConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.received.Add(int64(n))
	return n, err
}

// everywhere stores keys in all partitions.
func (s *shop) everywhere(size int, keys ...string) {
	s.Helper()
	ref, err := s.admin.FindTopic(s.Context(), orders)
	s.must(err)
	w := client.NewWriter(s.admin, client.WriterConfig{Topic: orders, ManualPartitions: true})
	for _, key := range keys {
		for id := range ref.Partitions {
			s.must(w.Send(s.Context(), galgo.Record{Partition: id, Key: []byte(key), Value: make([]byte, size)}, nil))
		}
	}
	s.must(w.Close(s.Context()))
}

// wantHolders counts the partitions in which the last record of a key is a value.
func (s *shop) wantHolders(key string, want int) {
	s.Helper()
	holders := map[uint32]bool{}
	for r, err := range s.reader(client.ReaderConfig{End: client.End()}).Records(s.Context()) {
		if s.must(err); string(r.Key) == key {
			if holders[r.Partition] = true; r.Tombstone {
				delete(holders, r.Partition)
			}
		}
	}
	if len(holders) != want {
		s.Fatalf("%q is in the partitions %v, want %d of them", key, holders, want)
	}
}

func tombstone(key string) galgo.Record { return galgo.NewTombstone([]byte(key)) }

func TestATombstoneCoversAllThatWasAcknowledged(t *testing.T) {
	s, w, _ := newTable(t, func(*wire.RequestHeader) {})
	deleteFirst := func(keys ...string) {
		t.Helper()
		s.everywhere(1, keys...)
		s.must(w.Write(t.Context(), tombstone(keys[0])))
		s.wantHolders(keys[0], 0)
	}
	s.must(w.Write(t.Context(), tombstone("a")))
	deleteFirst("a", "b", "c", "d", "e")
	deleteFirst("a")
	deleteFirst("new")
	s.must(s.admin.PurgeTopic(t.Context(), shopID, ordersID))
	deleteFirst(append([]string{"at an old offset"}, slices.Repeat([]string{"a", "b", "c", "d", "e"}, 5)...)...)
	s.must(s.admin.CreatePartitions(t.Context(), shopID, ordersID, 3))
	for _, key := range []string{"a", "b", "c"} {
		deleteFirst(key)
	}
	s.must(w.Write(t.Context(), tombstone("d"), galgo.Record{Key: []byte("d")}))
	s.wantHolders("d", 1)
	s.wantHolders("e", 2)
}

func TestATombstoneFailsWithItsSearch(t *testing.T) {
	var broken atomic.Bool
	s, w, _ := newTable(t, func(h *wire.RequestHeader) {
		if h.Command == wire.CommandFindSuspects && broken.Load() {
			h.Command = wire.CommandGetTopic // Its response is no JSON.
		}
	})
	s.must(w.Write(t.Context(), tombstone("a")))
	s.everywhere(1, "a")
	broken.Store(true)
	var reported error
	s.must(w.Send(t.Context(), tombstone("a"), func(_ client.Stored, err error) { reported = err }))
	if err := w.Flush(t.Context()); client.OutcomeOf(err) != client.NotApplied || reported == nil {
		t.Fatalf("Flush returns %v, and Send reports %v", err, reported)
	}
	broken.Store(false)
	s.must(w.Write(t.Context(), tombstone("a")))
	s.wantHolders("a", 0)
}

func TestTombstonesShareASearchOfWhatIsNew(t *testing.T) {
	var searches atomic.Int64
	s, w, received := newTable(t, func(h *wire.RequestHeader) {
		if h.Command == wire.CommandFindSuspects {
			searches.Add(1)
		}
	})
	const large = 1 << 18
	s.everywhere(large, "large")
	var keys []string
	var tombstones []galgo.Record
	for i := range 100 {
		keys, tombstones = append(keys, fmt.Sprint(i)), append(tombstones, tombstone(fmt.Sprint(i)))
	}
	s.everywhere(1, keys...)
	s.must(w.Write(t.Context(), tombstones...))
	received.Store(0)
	s.must(w.Write(t.Context(), tombstone("large")))
	if searches.Load() != 2 || received.Load() >= large {
		t.Errorf("two calls took %d searches, and the second read %d bytes", searches.Load(), received.Load())
	}
	s.wantHolders("large", 0)
	s.wantHolders("99", 0)
}

func TestASearchEndsWhileProducersOutrunIt(t *testing.T) {
	testenv.Long(t)
	var s *shop
	produce := func(mib int) {
		for range mib {
			if _, err := s.admin.SendMessages(t.Context(), shopID, ordersID, galgo.ToPartition(0), []galgo.Message{{Payload: testenv.Noise(1 << 20)}}); err != nil {
				t.Error(err)
			}
		}
	}
	var searches atomic.Int64
	s, w, _ := newTable(t, func(h *wire.RequestHeader) {
		if h.Command == wire.CommandFindSuspects && searches.Add(1) <= 5 {
			produce(20) // One check reads 16 MiB.
		}
	})
	s.must(w.Write(t.Context(), tombstone("a")))
	if n := searches.Load(); n < 2 || n > 5 {
		t.Errorf("the search took %d requests", n)
	}
}
