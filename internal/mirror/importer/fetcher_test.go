package importer

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/mirror/source"
	"galgo/internal/partition"
	"galgo/internal/protocol/kafka/records"
	"galgo/internal/sys/clock"
)

type acceptingEngine struct{ Local }

func (acceptingEngine) Import(_ partition.ImportRequest, done func(error)) { done(nil) }

func TestACompactedCopyPassesAHoleOnlyOnRecord(t *testing.T) {
	const hour = uint64(time.Hour / time.Microsecond)
	now := micros(time.Now())
	for _, test := range []struct {
		behind, retention uint64
		accepted          *mirrors.Stop
		want              mirrors.Reason
	}{
		{0, hour, nil, mirrors.Unverified},
		{0, galgo.Never, nil, mirrors.Unverified},
		{0, hour, &mirrors.Stop{Reason: mirrors.Unverified, To: 6, AcceptedAt: now}, 0},
		{0, hour, &mirrors.Stop{Reason: mirrors.Unverified, To: 5, AcceptedAt: now}, mirrors.Unverified},
		{hour, hour, &mirrors.Stop{Reason: mirrors.Unverified, To: 6, AcceptedAt: now}, mirrors.Tombstones},
		{hour, hour, &mirrors.Stop{Reason: mirrors.Tombstones, AcceptedAt: now}, 0},
	} {
		f := fetcher{Importer: New(Options{Mirror: new(mirrors.Mirror), AwaitPrerequisites: nothingLacks, Clock: clock.System{}, Local: acceptingEngine{}}), retentions: map[string]uint64{"": test.retention}}
		c := partitionCopy{Copy: partition.Copy{Next: 5}, accepted: test.accepted, freshness: freshness{at: now - test.behind, retention: galgo.Never}}
		err := f.checkTombstones(t.Context(), &c, 9)
		if err != nil || (c.stop == nil) != (test.want == 0) || c.stop != nil && c.stop.Reason != test.want {
			t.Errorf("%+v: %+v, %v", test, c.stop, err)
		}
	}
}

type cleanedSource struct {
	source.Cluster
	below uint64
}

func (s cleanedSource) Ends(context.Context, []source.Partition, uint64) ([]source.End, error) {
	return []source.End{{Cleaned: s.below}}, nil
}

func TestAHoleBeyondTheCleanerOfGalgoNeedsNoComparison(t *testing.T) {
	for cleaned, want := range map[uint64]bool{0: false, 5: false, 6: true} {
		o := Options{Mirror: &mirrors.Mirror{IsGalgo: true}, Source: cleanedSource{below: cleaned}, AwaitPrerequisites: nothingLacks, Clock: clock.System{}, Local: acceptingEngine{}}
		f := fetcher{Importer: New(o), retentions: map[string]uint64{"": 1 << 40}, served: []source.Partition{{}}}
		c := partitionCopy{Copy: partition.Copy{Next: 5}, freshness: freshness{at: micros(time.Now()), retention: galgo.Never}}
		if err := f.checkTombstones(t.Context(), &c, 9); err != nil || (c.stop != nil) != want {
			t.Errorf("cleaned below %d: %+v, %v", cleaned, c.stop, err)
		}
	}
}

type holdingEngine struct{ acceptingEngine }

func (holdingEngine) HoldFrom(_, _ uint64) {}

func TestACopyStopsForEachThinningAfterItsFirstRecords(t *testing.T) {
	type response struct{ record, thinned, at uint64 }
	for name, test := range map[string]struct {
		responses []response
		next      uint64
		stops     bool
	}{
		"before the copy":              {[]response{{2, 8, 1}, {2, 8, 1}, {5, 8, 1}}, 6, false},
		"again, after pins have gone":  {[]response{{2, 8, 1}, {2, 8, 1}, {7, 8, 2}}, 3, true},
		"between a read and its time":  {[]response{{2, 8, 2}, {7, 8, 2}, {7, 8, 2}}, 8, false},
		"unknown to a lagging replica": {[]response{{2, 8, 2}, {2, 8, 2}, {5, 8, 1}}, 6, false},
		"only behind the copy":         {[]response{{2, 0, 0}, {5, 3, 1}}, 6, false},
		"ahead of the copy":            {[]response{{2, 0, 0}, {5, 4, 1}}, 3, true},
	} {
		o := Options{Mirror: new(mirrors.Mirror), View: metadata.New().View, AwaitPrerequisites: nothingLacks, Clock: clock.System{}, Local: holdingEngine{}, Random: func() uint64 { return 1 }, Count: func(int) {}, BatchMax: 1 << 20}
		f := fetcher{Importer: New(o), asked: time.Now(), retentions: map[string]uint64{"": galgo.Never}}
		c := partitionCopy{accepted: &mirrors.Stop{Reason: mirrors.Unverified, To: 9}}
		c.rules.Store(&topicRules{tombstoneRetention: galgo.Never})
		c.valid.Store(true)
		c.inRound.Store(true)
		for i, r := range test.responses {
			got := source.Fetched{Stable: 9, Thinned: r.thinned, ThinnedAt: r.at, Records: records.AppendPlain(nil, int64(r.record), []records.Plain{{Value: []byte("v"), Time: 5}})}
			if err := f.take(t.Context(), &c, &got, nil); err != nil || i == 0 && c.hasBegun() != (r.at == 0) {
				t.Errorf("%s: after response %d the copy has the version %d: %v", name, i, c.Source.Version, err)
			}
		}
		if c.Next != test.next || (c.stop != nil) != test.stops || test.stops && c.stop.Reason != mirrors.Expired {
			t.Errorf("%s: the copy ends at offset %d with the stop %+v", name, c.Next, c.stop)
		}
	}
}

type recordingEngine struct {
	holdingEngine
	deletions []uint64
}

func (e *recordingEngine) Import(req partition.ImportRequest, done func(error)) {
	if req.DeleteBelow > 0 {
		e.deletions = append(e.deletions, req.DeleteBelow)
	}
	done(nil)
}

// The copy has the offsets 0 to 4.
func TestOnlyACopyThatWasCompleteStopsBehindItsSource(t *testing.T) {
	for name, test := range map[string]struct {
		complete       bool
		first, trimmed uint64
		want           string
	}{
		"a first copy begins again":     {false, 8, 0, "ends at 8, stops false, deletes below [5]"},
		"a complete one stops":          {true, 8, 0, "ends at 5, stops true, deletes below []"},
		"it waits for the round":        {true, 3, 0, "ends at 5, stops false, deletes below []"},
		"it follows the round, once":    {true, 3, 3, "ends at 5, stops false, deletes below [3]"},
		"a recovery has taken its rest": {true, 5, 7, "ends at 5, stops false, deletes below [5]"},
	} {
		local := new(recordingEngine)
		f := fetcher{Importer: New(Options{Mirror: new(mirrors.Mirror), AwaitPrerequisites: nothingLacks, Clock: clock.System{}, Local: local, Random: func() uint64 { return 1 }, BatchMax: 1 << 20}), asked: time.Now()}
		c := partitionCopy{Copy: partition.Copy{Source: partition.Source{Version: 1, End: 6}, Next: 5, Time: 1}}
		c.rules.Store(&topicRules{tombstoneRetention: galgo.Never})
		c.inRound.Store(test.complete)
		c.trimmed.Store(test.trimmed)
		for range 2 {
			err := f.take(t.Context(), &c, &source.Fetched{First: test.first, Stable: max(test.first, 5)}, nil)
			if err != nil {
				t.Fatal(err)
			}
		}
		got := fmt.Sprintf("ends at %d, stops %t, deletes below %v", c.Next, c.stop != nil, local.deletions)
		if got != test.want {
			t.Errorf("%s: the copy %s, want: %s", name, got, test.want)
		}
	}
}

type throttlingSource struct{ source.Cluster }

func (throttlingSource) Fetch(context.Context, source.FetchRequest) ([]source.Fetched, error) {
	return nil, source.ErrThrottled
}

func (holdingEngine) CheckImportSpace(uint64) error { return nil }

func TestAQuotaOfTheSourceIsNoFailure(t *testing.T) {
	f, c := fetcher{Importer: New(Options{Source: throttlingSource{}, AwaitPrerequisites: nothingLacks, Clock: clock.System{}, Local: holdingEngine{}})}, new(partitionCopy)
	before := f.IsThrottled()
	f.fetch(t.Context(), source.FetchRequest{}, []*partitionCopy{c})
	if before || !f.IsThrottled() || c.progress.Err != nil {
		t.Errorf("throttled before %t and after %t, with the error %v", before, f.IsThrottled(), c.progress.Err)
	}
}

// pacingSource has a record at each even offset, and throttles every second fetch.
type pacingSource struct {
	source.Cluster
	fetches int
}

func (s *pacingSource) Fetch(_ context.Context, req source.FetchRequest) ([]source.Fetched, error) {
	if s.fetches++; s.fetches%2 == 0 {
		return nil, source.ErrThrottled
	}
	next := (req.Positions[0].Offset + 1) &^ 1
	return []source.Fetched{{Records: records.AppendPlain(nil, int64(next), []records.Plain{{Value: []byte("v"), Time: 5}})}}, nil
}

func TestAReadOfRemainsGoesOnUnderAQuota(t *testing.T) {
	from := new(pacingSource)
	im := New(Options{Source: from, Clock: clock.System{}, BatchMax: 1 << 20})
	im.directory.topics = map[string]*source.Topic{"": {Leaders: []source.Leader{{}}}}
	if got := im.readRemains(t.Context(), new(partitionCopy), 0, 5); got == nil || got.Below != 5 || from.fetches != 5 {
		t.Errorf("got %+v after %d fetches", got, from.fetches)
	}
}

func nothingLacks(context.Context) error { return nil }

func TestRecordsWaitForTheirPrerequisitesAndABacklogWaitsOnce(t *testing.T) {
	looks, lacking := 0, errors.New("the registry is down")
	f := fetcher{Importer: New(Options{
		Mirror: new(mirrors.Mirror), View: func() *metadata.View { return nil }, Clock: clock.System{}, Local: holdingEngine{}, Random: func() uint64 { return 1 }, Count: func(int) {}, BatchMax: 1 << 20,
		AwaitPrerequisites: func(context.Context) error { looks++; return lacking },
	})}
	var c partitionCopy
	c.rules.Store(&topicRules{tombstoneRetention: galgo.Never})
	c.valid.Store(true)
	fetch := func(step string, stable, wantNext uint64, wantLooks int) {
		t.Helper()
		f.hasWaited = false
		got := source.Fetched{Stable: stable, Records: records.AppendPlain(nil, int64(c.Next), []records.Plain{{Value: []byte("v"), Time: 5}})}
		err := f.take(t.Context(), &c, &got, nil)
		if !errors.Is(err, lacking) || c.Next != wantNext || looks != wantLooks {
			t.Fatalf("%s: the copy ends at offset %d after %d looks: %v", step, c.Next, looks, err)
		}
	}
	fetch("while they lack", 2, 0, 1)
	lacking = nil
	fetch("when they have come", 2, 1, 2)
	fetch("within the backlog", 9, 2, 2)
	fetch("beyond it", 9, 3, 3)
	c.leader.Epoch++
	fetch("from another leader", 9, 4, 4)
}
