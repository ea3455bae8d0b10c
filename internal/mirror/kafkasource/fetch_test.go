package kafkasource

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/mirror/source"
	"galgo/internal/protocol/kafka/gaps"
)

// fakeLog answers each question about an epoch with epoch and end.
type fakeLog struct {
	first, high int64
	epoch       int32
	end         int64
	outside     bool
	gaps        *gaps.Field
}

func listed(offset int64) kmsg.Response {
	return &kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{{Topic: "orders", Partitions: []kmsg.ListOffsetsResponseTopicPartition{{Offset: offset}}}}}
}

func (f *fake) has(l fakeLog) {
	on(f, func(int, *kmsg.ListOffsetsRequest) kmsg.Response { return listed(l.first) })
	on(f, func(int, *kmsg.OffsetForLeaderEpochRequest) kmsg.Response {
		ends := []kmsg.OffsetForLeaderEpochResponseTopicPartition{{LeaderEpoch: l.epoch, EndOffset: l.end}}
		return &kmsg.OffsetForLeaderEpochResponse{Topics: []kmsg.OffsetForLeaderEpochResponseTopic{{Topic: "orders", Partitions: ends}}}
	})
	on(f, func(_ int, q *kmsg.FetchRequest) kmsg.Response {
		if q.IsolationLevel != 1 || q.ReplicaID != -1 || q.Topics[0].Partitions[0].CurrentLeaderEpoch != f.leader.Epoch {
			f.t.Errorf("fetch %+v", q)
		}
		p := kmsg.NewFetchResponseTopicPartition()
		if l.outside {
			p.ErrorCode = kerr.OffsetOutOfRange.Code
		} else {
			p.LogStartOffset, p.HighWatermark, p.LastStableOffset, p.RecordBatches = l.first, l.high, l.high, []byte("records")
		}
		if l.gaps != nil && q.UnknownTags.Len() > 0 {
			p.UnknownTags.Set(gaps.Tag, l.gaps.Append(nil))
		}
		return &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{{Topic: "orders", TopicID: orders.TopicID, Partitions: []kmsg.FetchResponseTopicPartition{p}}}}
	})
}

func fetchAt100(t *testing.T, c *cluster, leader int32, epoch int64) source.Fetched {
	t.Helper()
	got, err := c.Fetch(t.Context(), source.FetchRequest{Positions: []source.Position{{Partition: orders, LeaderEpoch: leader, Offset: 100, Epoch: epoch}}})
	wantError(t, err, "")
	return got[0]
}

func TestFetchJoinsNoHistories(t *testing.T) {
	const lost = "has lost records"
	for name, c := range map[string]struct {
		leader int32
		epoch  int64
		log    fakeLog
		want   string
	}{
		"same leader":             {7, 7, fakeLog{high: 120}, ""},
		"clean election":          {7, 5, fakeLog{high: 120, epoch: 5, end: 100}, ""},
		"truncated and regrown":   {7, 5, fakeLog{high: 120, epoch: 5, end: 99}, lost},
		"longer older epoch":      {7, 5, fakeLog{high: 120, epoch: 4, end: 120}, lost},
		"lost within an epoch":    {7, 7, fakeLog{epoch: 7, end: 90, outside: true}, lost},
		"watermark lags":          {7, 5, fakeLog{high: 90, epoch: 5, end: 100}, "ends below"},
		"watermark lags, refused": {7, 5, fakeLog{epoch: 5, end: 100, outside: true}, "ends below"},
		"deposed leader":          {4, 5, fakeLog{high: 120, epoch: 4, end: 120}, "older epoch"},
		"unknown epoch":           {7, 5, fakeLog{high: 120, epoch: -1, end: -1}, "does not know"},
		"expired":                 {7, 5, fakeLog{first: 500, epoch: 5, end: 500, outside: true}, ""},
		"expired with its epoch":  {7, 5, fakeLog{first: 500, epoch: -1, end: -1}, ""},
		"recreated":               {7, 7, fakeLog{high: 120}, "another id"},
		"recreated and shorter":   {7, 5, fakeLog{epoch: 5, end: 3}, "another id"},
		"old galgo":               {-1, -1, fakeLog{high: 120}, "upgrade"},
		"gap after the copy":      {-1, 0, fakeLog{high: 999, gaps: &gaps.Field{From: 100, To: 900}}, ""},
		"gap in the copy":         {-1, 0, fakeLog{high: 999, gaps: &gaps.Field{From: 99, To: 900}}, lost},
		"two gaps":                {-1, 0, fakeLog{high: 999, gaps: &gaps.Field{Previous: 500, From: 600, To: 900}}, lost},
		"due gap":                 {-1, 0, fakeLog{high: 90, gaps: &gaps.Field{Due: true}}, lost},
		"purged":                  {-1, 0, fakeLog{first: 1e12, outside: true}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFake(t, 1)
			if f.leader.Epoch = c.leader; strings.HasPrefix(name, "recreated") {
				f.topics["orders"], f.newest[kmsg.Fetch] = [16]byte{2}, 12
			}
			f.has(c.log)
			got := fetchAt100(t, f.open(), c.leader, c.epoch)
			wantError(t, got.Err, c.want)
			if errors.Is(got.Err, source.ErrTruncated) != (c.want == lost) || got.First != uint64(c.log.first) || (got.Records != nil) != (c.want == "" && got.First == 0) {
				t.Fatalf("%+v", got)
			}
		})
	}
}

func TestEachLeaderIsCheckedOnce(t *testing.T) {
	f := newFake(t, 1)
	c := f.open()
	f.has(fakeLog{high: 100, epoch: 5, end: 100})
	fetchAt100(t, c, 7, 5)
	if fetchAt100(t, c, 7, 5); f.count(kmsg.OffsetForLeaderEpoch) != 1 {
		t.Fatal("want one check")
	}
	f.locked(func() { f.leader.Epoch = 8 })
	f.has(fakeLog{high: 120, epoch: 5, end: 90})
	wantError(t, fetchAt100(t, c, 8, 5).Err, "has lost")
}

func TestWatermarkOfADeposedLeaderIsRepeated(t *testing.T) {
	f := newFake(t, 2)
	on(f, func(broker int, _ *kmsg.ListOffsetsRequest) kmsg.Response {
		f.leader = source.Leader{Broker: 1, Epoch: 8}
		return listed(100 + int64(broker))
	})
	if got, err := f.open().Offsets(t.Context(), []source.Partition{orders}, source.HighWatermark); err != nil || got[0].Value != 101 {
		t.Fatal(got, err)
	}
}

func TestAnOlderGalgoIsRefused(t *testing.T) {
	for want, tellsExtras := range map[string]bool{"": true, "galgo before release 0.5.0": false} {
		f := newFake(t, 1)
		on(f, func(int, *kmsg.ListOffsetsRequest) kmsg.Response {
			response := listed(100).(*kmsg.ListOffsetsResponse)
			tags := &response.Topics[0].Partitions[0].UnknownTags
			tags.Set(gaps.Tag, new(gaps.End).Append(nil))
			if tellsExtras {
				gaps.Extras{}.SetIn(tags)
			}
			return response
		})
		_, err := f.open().Ends(t.Context(), []source.Partition{orders}, 0)
		wantError(t, err, want)
	}
}

func TestOnlyAllBrokersDeleteATopic(t *testing.T) {
	f := newFake(t, 3)
	on(f, func(broker int, q *kmsg.MetadataRequest) kmsg.Response {
		f.topics["new"] = [16]byte{byte(broker % 2)}
		return f.metadata(broker, q)
	})
	d, err := f.open().Describe(t.Context(), []string{"deleted", "hidden", "new", "orders"})
	if err != nil || d.IsGalgo || len(d.Topics) != 3 || d.Topics[1].Name != "new" || d.Topics[1].Err != nil {
		t.Fatal(d, err)
	}
	wantError(t, d.Topics[0].Err, `allows Describe on topic "hidden"`)
}
