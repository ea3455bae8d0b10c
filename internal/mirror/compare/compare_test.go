package compare

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/backend"
	"galgo/internal/broker/brokertest"
	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/metadata/schema"
	"galgo/internal/mirror/source"
	"galgo/internal/partition"
	"galgo/internal/protocol/kafka/records"
	"galgo/internal/sys/clock"
)

// base is the first offset of all partitions, in another offset epoch than 0.
const base = 1_000_000_000_500

// encode returns a log from an index on. A letter is a record with that value, a dot a hole, and | a marker. T and K are the
// record b with another time or key. The digits 1 to 4 are values of four keys, and 6 to 9 their tombstones.
func encode(log string, from, most int) (b []byte) {
	for i := from; i < len(log) && most > 0; i++ {
		r := records.Plain{Value: []byte("b"), Time: 5}
		switch log[i] {
		case '.':
			continue
		case '|':
			b = new(records.Encoder).AppendControl(b, base+int64(i), 5)
			continue
		case 'T':
			r.Time++
		case 'K':
			r.Key = []byte{}
		case '1', '2', '3', '4':
			r.Key = []byte{log[i]}
		case '6', '7', '8', '9':
			r.Key, r.Value = []byte{log[i] - 5}, nil
		default:
			r.Value[0] = log[i]
		}
		b, most = records.AppendPlain(b, base+int64(i), []records.Plain{r}), most-1
	}
	return b
}

// testClock moves only when it is told to, and by sleeps.
type testClock struct {
	clock.System
	now atomic.Int64
}

func (c *testClock) Now() time.Time { return time.Unix(1, c.now.Load()) }

func (c *testClock) Wait(ctx context.Context, signal <-chan struct{}, deadline time.Time) bool {
	if signal == nil {
		c.now.Add(int64(max(deadline.Sub(c.Now()), 0)))
		return false
	}
	return c.System.Wait(ctx, signal, time.Time{})
}

// rig is also the source, whose partitions all have the same log.
type rig struct {
	source.Cluster
	t      *testing.T
	node   *brokertest.Node
	clock  testClock
	memory Memory
	topic  *mirrors.Topic
	group  uint64 // of the last partition

	described source.Description
	log       string
	policy    string
	first     uint64
	fetches   int
	onFetch   func(*source.Fetched)
}

func newRig(t *testing.T, partitions int, there, here string) *rig {
	return newRigWith(t, "delete", partitions, there, here)
}

func newRigWith(t *testing.T, policy string, partitions int, there, here string) *rig {
	r := &rig{t: t, node: brokertest.NewNode(t), log: there, first: base, onFetch: func(*source.Fetched) {}}
	r.described.Topics = []source.Topic{{Name: "s.t", Leaders: make([]source.Leader, partitions)}}
	m := r.node.AddMirror(t, "m", schema.Actor{})
	change, _, err := r.node.View().PlanMirroredTopic(m.ID, metadata.SourceTopic{
		Name: "s.t", Firsts: slices.Repeat([]uint64{base}, partitions), Configs: map[string]string{"message.timestamp.type": "LogAppendTime", schema.ConfigCleanupPolicy: policy},
	}, mirrors.Defaults{CheckConfig: func(_, value string) (string, error) { return value, nil }})
	if err != nil {
		t.Fatal(err)
	}
	r.node.ChangeMirror(t, m.ID, change)
	r.topic, _ = r.node.View().Mirrors().Topic(m.ID, "s.t")
	for p := range r.node.View().AllPartitions() {
		r.group = p.Group
		r.node.ApplyIn(t, p.Group, partition.Entry{Operation: partition.OpRaise})
		r.node.ApplyIn(t, p.Group, partition.Entry{Operation: partition.OpSource, Body: partition.Source{Version: 1, Start: base - p.EpochBase()}.Append(nil)})
		r.copyFrom(here)
	}
	return r
}

func (r *rig) copyFrom(log string) {
	var c records.Copier
	p, _ := r.node.View().PartitionOf(r.group)
	stats, _ := r.node.Stats(r.group)
	next := stats.HighWatermark()
	c.Reset(encode(log, 0, len(log)), nil, records.Target{Partition: p.ID, EpochBase: p.EpochBase(), Next: next, Time: next * 1000, Limit: batchMax})
	if run, _ := c.Next(); len(run.Batches) > 0 {
		r.node.ApplyIn(r.t, r.group, partition.Entry{Operation: partition.OpImport, Offset: next, Body: run.Batches})
	}
}

func (r *rig) change(c mirrors.Change) { r.node.ChangeMirror(r.t, r.topic.Mirror, c) }

func (r *rig) promote(lost bool) {
	r.change(mirrors.Close{Version: r.node.View().Op(), Topics: []mirrors.Closed{{Topic: r.topic.Ref()}}, Lost: lost})
	r.change(mirrors.OpenTopics{Topics: []mirrors.Closed{{Topic: r.topic.Ref()}}})
}

func (r *rig) expireHere() {
	body := partition.DeleteRecords{Below: 502}
	r.node.ApplyIn(r.t, r.group, partition.Entry{Operation: body.Operation(), Body: body.Append(nil)})
}

func (r *rig) Describe(context.Context, []string) (source.Description, error) {
	return r.described, nil
}

func (r *rig) Configs(context.Context, []string) ([]source.Configs, error) {
	return []source.Configs{{Values: map[string]string{schema.ConfigCleanupPolicy: r.policy}}}, nil
}

func (r *rig) Offsets(_ context.Context, of []source.Partition, bound source.Bound) ([]source.Offset, error) {
	return slices.Repeat([]source.Offset{{Value: [...]uint64{r.first, base + uint64(len(r.log))}[bound]}}, len(of)), nil
}

func (r *rig) Fetch(_ context.Context, q source.FetchRequest) (all []source.Fetched, _ error) {
	r.fetches++
	for i, p := range q.Positions {
		all = append(all, source.Fetched{First: r.first, Stable: base + uint64(len(r.log)), Records: encode(r.log, int(p.Offset-base), 2)})
		r.onFetch(&all[i])
	}
	return all, nil
}

func (r *rig) verify() string {
	var sum adminapi.MirrorVerification
	for range 200 {
		v, err := Step(r.t.Context(), Options{Backend: r.node, Clock: &r.clock, Source: r, Memory: &r.memory}, slices.Collect(r.node.View().Mirrors().Topics(r.topic.Mirror)), sum.Cursor)
		if err != nil {
			return err.Error()
		}
		sum.Partitions, sum.Records, sum.Compacted, sum.Lag = sum.Partitions+v.Partitions, sum.Records+v.Records, sum.Compacted+v.Compacted, sum.Lag+v.Lag
		if sum.Cursor, sum.Differences = v.Cursor, append(sum.Differences, v.Differences...); v.Cursor == "" {
			return fmt.Sprintf("%d partitions, %d equal, %d compacted, lag %d %v", sum.Partitions, sum.Records, sum.Compacted, sum.Lag, sum.Differences)
		}
	}
	return "it does not end"
}

func TestVerdicts(t *testing.T) {
	fetching := func(f func(*rig, *source.Fetched)) func(*rig) {
		return func(r *rig) { r.onFetch = func(got *source.Fetched) { f(r, got) } }
	}
	commit := func(offset uint64) func(*rig) {
		return func(r *rig) {
			r.change(mirrors.PutCommits{Version: r.node.View().Op(), Commits: []mirrors.Commit{{Name: "g", Group: r.group, Offset: base + offset}}})
		}
	}
	stop := func(acceptedAt uint64) func(*rig) {
		return func(r *rig) {
			r.first += 3
			r.change(mirrors.PutStops{Stops: []mirrors.Stop{{Group: r.group, Reason: mirrors.Expired, AcceptedAt: acceptedAt}}})
		}
	}
	for name, test := range map[string]struct {
		there, here string
		prepare     func(*rig)
		want        string
	}{
		"equal":          {"a.b|cde|", "a.b|cde|", commit(8), "1 partitions, 5 equal, 0 compacted, lag 0 []"},
		"only markers":   {"||", "||", nil, "0 equal, 0 compacted, lag 0 []"},
		"empty":          {"ab", "", nil, "0 equal, 0 compacted, lag 2 []"},
		"behind":         {"abcde", "abc", nil, "3 equal, 0 compacted, lag 2 []"},
		"value":          {"abcde", "abcdx", nil, "504 differs in its value"},
		"time":           {"ab", "aT", nil, "501 differs in its time"},
		"key":            {"ab", "aK", nil, "501 differs in its key"},
		"missing":        {"abc", "a.c", nil, "501 has a record at the source, but none here"},
		"missing last":   {"abc", "ab|", nil, "502 has a record at the source, but none here"},
		"extra last":     {"ab|", "abc", nil, "502 has a record here, but none at the source"},
		"truncated":      {"ab", "abc", nil, "but the source at"},
		"commit ahead":   {"abc", "ab", commit(3), `group "g" has the copied commit`},
		"compacted":      {".bc.e", "a.cde", func(r *rig) { r.policy = "compact" }, "2 equal, 3 compacted, lag 0 []"},
		"stopped":        {"abcd", "a", stop(0), "has stopped (expired)"},
		"accepted":       {"abcd", "a..d", stop(1), "1 equal, 0 compacted, lag 0 []"},
		"expired here":   {"abc", "abc", (*rig).expireHere, "500 has a record at the source, but none here"},
		"expiring":       {"abc", "abc", fetching(func(r *rig, _ *source.Fetched) { r.first = base + 2; r.expireHere() }), "1 equal, 0 compacted, lag 0 []"},
		"promoted":       {"abc", "abcxy", func(r *rig) { r.promote(false); r.expireHere() }, "1 equal, 0 compacted, lag 0 []"},
		"stray":          {"abc", "ab", func(r *rig) { r.promote(false) }, "and the promoted copy at"},
		"lost":           {"abc", "a...x", func(r *rig) { r.promote(true); r.policy = "compact" }, "--lost"},
		"recreated":      {"a", "a", func(r *rig) { r.described.Topics[0].ID[0]++ }, "another id"},
		"deleted":        {"a", "a", func(r *rig) { r.described.Topics = nil }, "the source has deleted it"},
		"more":           {"a", "a", func(r *rig) { r.described.Topics[0].Leaders = make([]source.Leader, 2) }, "2 partitions at the source, and 1 here"},
		"source fails":   {"a", "a", fetching(func(_ *rig, f *source.Fetched) { f.Err = errors.New("denied") }), "denied"},
		"source is mute": {"a", "a", fetching(func(_ *rig, f *source.Fetched) { f.Records = nil }), "returns nothing"},
		"old format":     {"a", "a", fetching(func(_ *rig, f *source.Fetched) { f.Records[16] = 1 }), "cannot be read at the source"},
		"source wavers": {"abcde", "abcde", fetching(func(r *rig, f *source.Fetched) { f.Records[len(f.Records)-1] += byte(r.fetches % 2) }),
			"1 partitions, 5 equal, 0 compacted, lag 0 []"},
		"copy fails": {"a", "a", func(r *rig) {
			r.node.OnPoll = func(_ backend.PollRequest, done func(backend.PollReply)) bool {
				done(backend.PollReply{Code: galgo.CodeTransientNotAccepted})
				return true
			}
		}, "the copy cannot be read now"},
		"under load": {"abcdefg", "abcdefg", fetching(func(r *rig, _ *source.Fetched) {
			r.log += "xyz"
			r.copyFrom(r.log)
			r.clock.now.Add(int64(2 * stepTime))
		}), "1 partitions, 7 equal, 0 compacted, lag 0 []"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 1, test.there, test.here)
			if r.node.WriteSegments(t); test.prepare != nil {
				test.prepare(r)
			}
			if got := r.verify(); !strings.Contains(got, test.want) {
				t.Errorf("got %q, want %q", got, test.want)
			}
		})
	}
}

func TestPartitionsShareFetchesAndCountOnce(t *testing.T) {
	r := newRig(t, 600, "ab", "ab")
	if got := r.verify(); got != "600 partitions, 1200 equal, 0 compacted, lag 0 []" || r.fetches != 3 {
		t.Errorf("got %q in %d fetches", got, r.fetches)
	}
	r = newRig(t, 5, "abcdef", "abcde")
	r.onFetch = func(*source.Fetched) { r.clock.now.Add(int64(stepTime / 3)) }
	if got := r.verify(); got != "5 partitions, 25 equal, 0 compacted, lag 5 []" {
		t.Errorf("got %q in several steps", got)
	}
}

func TestLatestValuesOfKeys(t *testing.T) {
	const stale, lacking = " has the latest value of its key here", " has the latest value of its key at the source"
	for name, test := range map[string]struct {
		policy, there, here string
		first               uint64
		want                string
	}{
		"cleaned at other times":  {"compact", ".212", "1.12", 0, "2 equal, 2 compacted, lag 0 []"},
		"deleted on both":         {"compact", "1627....a", "....3849a", 0, "1 equal, 8 compacted, lag 0 []"},
		"replaced beyond the end": {"compact", ".2333333336", "12", 0, "1 equal, 1 compacted, lag 9 []"},
		"missed tombstone":        {"compact", "..23", "1.2", 0, "500" + stale},
		"tombstone still there":   {"compact", "162", "1.2", 0, "500" + stale},
		"tombstone only here":     {"compact", "1.2", "162", 0, "500" + lacking},
		"missed value":            {"compact", "112", "1.2", 0, "501" + lacking},
		"first of many":           {"compact", "........a", "1234.789a", 0, "500" + stale},
		"last of many":            {"compact", "........a", "1234678.a", 0, "503" + stale},
		"below the first offset":  {"compact", "..2", "1.2", 2, "500" + stale},
		"expired":                 {"compact,delete", "..2", "1.2", 2, "1 equal, 0 compacted, lag 0 []"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRigWith(t, test.policy, 1, test.there, test.here)
			r.first += test.first
			for _, r.memory.keysMax = range []int{0, 1} {
				if got := r.verify(); !strings.Contains(got, test.want) || len(r.memory.waiting) > 0 {
					t.Errorf("with a limit of %d keys: got %q, want %q; %d checks stay", r.memory.keysMax, got, test.want, len(r.memory.waiting))
				}
				r.onFetch = func(f *source.Fetched) { // Each fetch ends a step, and some fail.
					if r.clock.now.Add(int64(2 * stepTime)); r.fetches%3 == 0 {
						f.Err = errors.New("no leader")
					}
				}
			}
		})
	}
}

func TestAPromotedCopyMayReplaceValues(t *testing.T) {
	r := newRigWith(t, "compact", 1, "12", ".21")
	r.promote(false)
	if got := r.verify(); !strings.HasSuffix(got, "[]") {
		t.Error(got)
	}
}

func TestForgottenKeysAreNoSuccess(t *testing.T) {
	r := newRigWith(t, "compact", 1, "..234", "1.234")
	r.onFetch = func(*source.Fetched) { r.clock.now.Add(int64(2 * stepTime)) }
	o, topics := Options{Backend: r.node, Clock: &r.clock, Source: r, Memory: &r.memory}, []*mirrors.Topic{r.topic}
	v, _ := Step(t.Context(), o, topics, "")
	r.memory.Expire(r.clock.Now().Add(2 * waitMax))
	if v, err := Step(t.Context(), o, topics, v.Cursor); !strings.Contains(fmt.Sprint(err), "begin again") {
		t.Errorf("got %+v, %v", v, err)
	}
}
