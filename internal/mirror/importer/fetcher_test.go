package importer

import (
	"context"
	"testing"
	"time"

	"galgo"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/mirror/source"
	"galgo/internal/partition"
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
		f := fetcher{Importer: New(Options{Mirror: new(mirrors.Mirror), Clock: clock.System{}, Local: acceptingEngine{}}), retentions: map[string]uint64{"": test.retention}}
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
		o := Options{Mirror: &mirrors.Mirror{IsGalgo: true}, Source: cleanedSource{below: cleaned}, Clock: clock.System{}, Local: acceptingEngine{}}
		f := fetcher{Importer: New(o), retentions: map[string]uint64{"": 1 << 40}, served: []source.Partition{{}}}
		c := partitionCopy{Copy: partition.Copy{Next: 5}, freshness: freshness{at: micros(time.Now()), retention: galgo.Never}}
		if err := f.checkTombstones(t.Context(), &c, 9); err != nil || (c.stop != nil) != want {
			t.Errorf("cleaned below %d: %+v, %v", cleaned, c.stop, err)
		}
	}
}

func TestAnUnreadableBatchErasesNoDoubt(t *testing.T) {
	for _, accepted := range []*mirrors.Stop{nil, {Reason: mirrors.Unverified}, {Reason: mirrors.Tombstones}, {Reason: mirrors.Expired, To: 7}} {
		c := partitionCopy{accepted: accepted}
		if stop := c.unreadable(context.Canceled); (stop.To > 0) != (accepted != nil) {
			t.Errorf("after %+v the stop is %+v", accepted, stop)
		}
	}
}
