package galgotest_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/testutil/testenv"
)

func TestRecordsComeBackUnchanged(t *testing.T) {
	inShop(t, 1, func(s *shop) {
		at := time.UnixMicro(1_700_000_000_123_456)
		sent := []galgo.Record{
			{Key: []byte("k"), Value: []byte("v")},
			{Key: []byte{}, Value: []byte{}},
			{Key: bytes.Repeat([]byte{0xff}, 700), Tombstone: true},
			{Value: bytes.Repeat([]byte("larger than a fetch "), 250_000)},
			{Value: []byte("v"), Headers: []galgo.RecordHeader{
				{Name: "error", Value: bytes.Repeat([]byte("e"), 853)}, {Name: "empty", Value: []byte{}}, {Name: "null"}, {Name: "error", Value: []byte("again")},
			}},
		}
		for i := range sent {
			sent[i].Time, sent[i].ID = at, galgo.MessageID{byte(i + 1)}
		}
		w := client.NewWriter(s.client(), client.WriterConfig{Topic: orders})
		s.must(errors.Join(w.Write(s.Context(), sent...), w.Close(s.Context())))
		r := s.reader(client.ReaderConfig{End: client.End()})
		for i, want := range sent {
			record, err := r.Next(s.Context())
			s.must(err)
			got := *record
			if got.StoredAt.Before(at) || !got.Time.Equal(at) || !bytes.Equal(got.Value, want.Value) {
				s.Errorf("record %d has %d bytes, and the times %v and %v", i, len(got.Value), got.Time, got.StoredAt)
			}
			got.StoredAt, got.Time, got.Value, want.Value = time.Time{}, at, nil, nil
			if len(got.Headers) == 0 {
				got.Headers = nil
			}
			if !reflect.DeepEqual(got, want) {
				s.Errorf("record %d is\n%+v, want\n%+v", i, got, want)
			}
		}
		s.wantEnd(r)
	})
}

func TestWriterPlacesKeysByTheHashOfTheTopic(t *testing.T) {
	t.Parallel()
	s := newShop(t, 6)
	s.node.CreateTopic("shop.iggy", 6, client.TopicOption(galgo.OptionKeyHash, galgo.StringValue("iggy")))
	w := client.NewWriter(s.client(), client.WriterConfig{})
	for topic, hash := range map[string]galgo.KeyHash{orders: galgo.KeyHashKafka, "shop.iggy": galgo.KeyHashIggy} {
		var records []galgo.Record
		for i := range 12 {
			records = append(records, galgo.Record{Topic: topic, Key: fmt.Append(nil, "k", i)})
		}
		s.must(w.Write(s.Context(), records...))
		for _, r := range records {
			if want := hash.Partition(r.Key, 6); r.Partition != want {
				t.Errorf("%s of %s is in partition %d, want %d", r.Key, topic, r.Partition, want)
			}
		}
	}
	s.must(w.Close(s.Context()))
}

func TestReaderStartsAndEnds(t *testing.T) {
	inShop(t, 2, func(s *shop) {
		var stored []time.Time
		all := s.reader(client.ReaderConfig{})
		for _, v := range []string{"a", "b", "c", "d"} {
			s.write(1, v)
			r, err := all.Next(s.Context())
			s.must(err)
			stored = append(stored, r.StoredAt)
		}
		for _, c := range []struct {
			start, end client.Position
			want       string
		}{
			{client.Position{}, client.End(), "abcd"},
			{client.End(), client.End(), ""},
			{client.Last(1), client.End(), "d"},
			{client.Last(9), client.Last(1), "abc"},
			{client.AtOffset(2), client.End(), "cd"},
			{client.AtTime(stored[1]), client.AtTime(stored[3]), "bc"},
			{client.AtTime(stored[3].Add(time.Hour)), client.End(), ""},
			{client.Beginning(), client.AtTime(time.Now().Add(50 * time.Millisecond)), "abcd"},
		} {
			r := s.reader(client.ReaderConfig{Start: c.start, End: c.end})
			s.want(r, strings.Split(c.want, "")...)
			s.wantEnd(r)
		}

		ahead := s.reader(client.ReaderConfig{Partitions: []uint32{1}, Start: client.AtOffset(5), End: client.AtOffset(6)})
		fromEnd, toEnd := s.reader(client.ReaderConfig{Start: client.End()}), s.reader(client.ReaderConfig{Start: client.Last(1), End: client.End()})
		if got := []uint64{s.lag(ahead), s.lag(fromEnd), s.lag(toEnd)}; !slices.Equal(got, []uint64{0, 0, 1}) {
			s.Errorf("the lags are %v", got)
		}
		s.write(1, "e", "f", "g")
		s.want(fromEnd, "e", "f", "g")
		s.want(toEnd, "d")
		s.wantEnd(toEnd)
		s.want(ahead, "f")
		s.wantEnd(ahead)
	})
}

func TestReaderSeeksAndKnowsItsLag(t *testing.T) {
	inShop(t, 2, func(s *shop) {
		s.write(1, "a", "b", "c", "d")
		cfg, one := client.ReaderConfig{Group: "g"}, client.TopicPartition{Topic: orders, Partition: 1}
		r := s.reader(cfg)
		s.want(r, "a", "b", "c")
		lags, err := r.Lag(s.Context())
		want := []client.PartitionLag{{TopicPartition: client.TopicPartition{Topic: orders}}, {TopicPartition: one, Next: 3, End: 4, Lag: 1}}
		if err != nil || !slices.Equal(lags, want) {
			s.Errorf("lag: %+v, %v", lags, err)
		}
		s.must(r.Commit(s.Context()))
		s.must(r.Seek(s.Context(), client.AtOffset(1), one))
		s.want(r, "b")
		if code, _ := galgo.CodeOf(r.Seek(s.Context(), client.End(), client.TopicPartition{Topic: orders, Partition: 2})); code != galgo.CodePartitionNotFound {
			s.Errorf("a seek in a missing partition gives %v", code)
		}

		// The group keeps a seek, also one to the first offset.
		for _, c := range []struct {
			to  client.Position
			lag uint64
		}{{client.Beginning(), 4}, {client.End(), 0}, {client.Last(1), 1}} {
			s.must(errors.Join(r.Seek(s.Context(), c.to), r.Close(s.Context())))
			if r = s.reader(cfg); s.lag(r) != c.lag {
				s.Errorf("after a seek to %v the next member has a lag of %d, want %d", c.to, s.lag(r), c.lag)
			}
		}
		s.want(r, "d")
	})
}

func TestReaderFollowsAddedPartitions(t *testing.T) {
	inShop(t, 1, func(s *shop) {
		s.write(0, "old")
		alone, member := s.reader(client.ReaderConfig{Start: client.End()}), s.reader(client.ReaderConfig{Group: "g", Start: client.End()})
		s.lag(alone)
		s.lag(member)
		s.must(s.admin.CreatePartitions(s.Context(), shopID, ordersID, 2))
		s.write(2, "a", "b")
		s.want(alone, "a", "b")
		s.want(member, "a", "b")

		s.must(s.admin.DeletePartitions(s.Context(), shopID, ordersID, 1))
		s.write(1, "c")
		s.want(alone, "c")
		s.want(member, "c")
	})
}

func TestReaderReportsWhatRetentionHasDeleted(t *testing.T) {
	inShop(t, 1, func(s *shop) {
		var reported []client.LostError
		told := s.reader(client.ReaderConfig{Group: "g", OnLost: func(e *client.LostError) { reported = append(reported, *e) }})
		failing := s.reader(client.ReaderConfig{})
		s.lag(told)
		s.lag(failing)
		for range 4 {
			s.write(0, string(testenv.Noise(600_000)))
		}
		var first uint64
		for first == 0 {
			s.must(s.admin.DeleteSegments(s.Context(), shopID, ordersID, 0, 1))
			b, err := s.admin.Poll(s.Context(), client.PollRequest{Stream: shopID, Topic: ordersID, Count: 1})
			s.must(err)
			first = b.LastOffset()
		}
		want := client.LostError{TopicPartition: client.TopicPartition{Topic: orders}, Count: first}
		if lost := s.wantLost(failing); lost != want {
			s.Errorf("lost %+v, want %+v", lost, want)
		}
		for _, r := range []*client.Reader{told, failing} {
			if record, err := r.Next(s.Context()); err != nil || record.Offset != first {
				s.Errorf("read %s, want offset %d", describe(record, err), first)
			}
		}
		if !slices.Equal(reported, []client.LostError{want}) {
			s.Errorf("OnLost got %+v", reported)
		}
	}, client.TopicOption(galgo.OptionSegmentSize, galgo.StringValue("1 MiB")))
}

func TestReaderStartsAgainAfterAPurge(t *testing.T) {
	inShop(t, 1, func(s *shop) {
		purge := func() { s.must(s.admin.PurgeTopic(s.Context(), shopID, ordersID)) }
		recreate := func() {
			s.must(s.admin.DeleteTopic(s.Context(), shopID, ordersID))
			s.node.CreateTopic(orders, 1)
		}
		for _, renew := range []func(){purge, recreate} {
			for _, group := range []string{"", "g"} {
				purge()
				s.write(0, "a", "b")
				// The idle function runs after the reader has returned all that it has fetched.
				var once sync.Once
				read, ctx := false, s.Context()
				r := s.reader(client.ReaderConfig{Group: group, OnLost: func(*client.LostError) {}, OnIdle: func() {
					if read {
						once.Do(func() { renew(); s.write(0, "c", "d", "e") })
					}
				}})
				s.want(r, "a", "b")
				read = true
				record, err := r.Next(ctx)
				for code, _ := galgo.CodeOf(err); code == galgo.CodeTopicIDNotFound; code, _ = galgo.CodeOf(err) {
					record, err = r.Next(ctx)
				}
				if err != nil || string(record.Value) != "c" || record.Offset != 0 {
					s.Fatalf("group %q read %s", group, describe(record, err))
				}
				s.must(r.Close(ctx))
			}
		}
	})
}

func TestReaderCountsWhatAPurgeHasDeleted(t *testing.T) {
	t.Parallel()
	s := newShop(t, 2)
	s.write(0, "a", "b", "c", "d")
	r := s.reader(client.ReaderConfig{Start: client.Last(3)})
	s.lag(r)
	s.must(s.admin.PurgeTopic(s.Context(), shopID, ordersID))
	want := client.LostError{TopicPartition: client.TopicPartition{Topic: orders}, Offset: 1, Count: 3, Purged: true}
	if lost := s.wantLost(r); lost != want {
		t.Errorf("lost %+v, want %+v", lost, want)
	}
	s.write(1, "e")
	s.want(r, "e")
}

func TestIdleReadersWaitAtTheServer(t *testing.T) {
	t.Parallel()
	s := newShop(t, 2)
	waits := make(chan struct{}, 1)
	watched := func() *client.Client {
		return s.client(client.WithMaxInFlight(1), client.WithDialer(func(ctx context.Context, addr string) (net.Conn, error) {
			return dialThrough(ctx, addr, func(h *wire.RequestHeader) {
				if h.Command == wire.CommandFetch {
					select {
					case waits <- struct{}{}:
					default:
					}
				}
			})
		}))
	}
	read := func(c *client.Client, group string) error {
		r, _ := client.NewReader(c, client.ReaderConfig{Topics: []string{orders}, Group: group, OnLost: func(*client.LostError) {}})
		_, err := r.Next(s.Context())
		return errors.Join(err, r.Close(s.Context()))
	}
	for _, group := range []string{"", "g"} {
		s.must(s.admin.PurgeTopic(s.Context(), shopID, ordersID))
		c, done := watched(), make(chan error)
		go func() { done <- read(c, group) }()
		<-waits
		s.must(c.Ping(s.Context())) // The wait holds up no other call.
		s.write(1, "a")
		if err := errors.Join(<-done, c.Close()); err != nil {
			t.Errorf("group %q: %v", group, err)
		}
		for len(waits) > 0 {
			<-waits
		}
	}
}

func TestOnePermissionIsEnough(t *testing.T) {
	t.Parallel()
	s := newShop(t, 2)
	user := func(name string, p galgo.GlobalPermissions) *client.Client {
		_, err := s.admin.CreateUser(s.Context(), client.UserSpec{Name: name, Password: "secret", Permissions: &galgo.Permissions{Global: p}})
		s.must(err)
		return s.client(client.WithPassword(name, "secret"))
	}
	write := func(c *client.Client) error {
		w := client.NewWriter(c, client.WriterConfig{Topic: orders})
		return errors.Join(w.Write(s.Context(), galgo.Record{Key: []byte("k")}, galgo.Record{}), w.Close(s.Context()))
	}
	read := func(c *client.Client, group string) error {
		r, err := client.NewReader(c, client.ReaderConfig{Topics: []string{orders}, Group: group})
		s.must(err)
		if _, err = r.Next(s.Context()); err == nil {
			_, err = r.Lag(s.Context())
			err = errors.Join(err, r.Commit(s.Context()))
		}
		return errors.Join(err, r.Close(s.Context()))
	}
	sender, poller := user("sender", galgo.GlobalPermissions{SendMessages: true}), user("poller", galgo.GlobalPermissions{PollMessages: true})
	s.must(write(sender))
	s.must(read(poller, ""))
	s.must(read(user("member", galgo.GlobalPermissions{ReadTopics: true}), "g"))
	for what, err := range map[string]error{"write": write(poller), "read": read(sender, ""), "join": read(poller, "g")} {
		if code, _ := galgo.CodeOf(err); code != galgo.CodeUnauthorized || strings.Contains(err.Error(), "\n") {
			t.Errorf("%s without the permission: %v", what, err)
		}
	}
}

func TestReaderNamesWhatIsWrong(t *testing.T) {
	t.Parallel()
	s := newShop(t, 2)
	topics := []string{orders}
	for want, cfg := range map[string]client.ReaderConfig{
		"no Topics":                  {},
		"twice":                      {Topics: []string{orders, orders}},
		"either Group or Partitions": {Topics: topics, Group: "g", Partitions: []uint32{0}},
		"leave out ManualCommit":     {Topics: topics, ManualCommit: true},
		"name of the group":          {Topics: topics, Group: strings.Repeat("g", 256)},
		"shop.order:":                {Topics: []string{"shop.order"}},
		"no partition 2":             {Topics: topics, Partitions: []uint32{2}},
	} {
		r, err := client.NewReader(s.admin, cfg)
		if err == nil {
			_, err = r.Next(s.Context())
			s.must(r.Close(s.Context()))
			if _, err := r.Next(s.Context()); err != client.ErrReaderClosed {
				t.Errorf("a closed reader gives %v", err)
			}
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestZeroValuesOfAPoll(t *testing.T) {
	t.Parallel()
	s := newShop(t, 1)
	s.write(0, "a", "b")
	r := client.PollRequest{Stream: shopID, Topic: ordersID, Count: 10}
	if b, err := s.admin.Poll(s.Context(), r); err != nil || b.Len() != 2 {
		t.Errorf("a poll without a consumer and a strategy: %v", err)
	}
	r.Strategy = galgo.FromNext()
	if _, err := s.admin.Poll(s.Context(), r); err == nil || !strings.Contains(err.Error(), "set Consumer") {
		t.Errorf("a poll of nobody's stored offset: %v", err)
	}
}

// The count includes the allocations of the node.
func TestNoAllocationForEachRecord(t *testing.T) {
	const records = 50_000
	s := newShop(t, 4)
	w, r := client.NewWriter(s.admin, client.WriterConfig{Topic: orders}), s.reader(client.ReaderConfig{Group: "g"})
	record := galgo.Record{Key: []byte("key"), Value: make([]byte, 100), Headers: []galgo.RecordHeader{{Name: "source", Value: []byte("web")}}}
	allocations := testing.AllocsPerRun(1, func() {
		for range records {
			s.must(w.Send(s.Context(), record, nil))
		}
		s.must(w.Flush(s.Context()))
		for range records {
			_, err := r.Next(s.Context())
			s.must(err)
		}
	})
	if s.must(w.Close(s.Context())); allocations > records/2 {
		t.Errorf("%v allocations for %d records", allocations, records)
	}
}
