package importer

import (
	"testing"
	"time"

	"galgo"
	"galgo/internal/metadata/mirrors"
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
		{0, galgo.Never, nil, 0},
		{0, hour, &mirrors.Stop{Reason: mirrors.Unverified, To: 6, AcceptedAt: now}, 0},
		{0, hour, &mirrors.Stop{Reason: mirrors.Unverified, To: 5, AcceptedAt: now}, mirrors.Unverified},
		{hour, hour, &mirrors.Stop{Reason: mirrors.Unverified, To: 6, AcceptedAt: now}, mirrors.Tombstones},
		{hour, hour, &mirrors.Stop{Reason: mirrors.Tombstones, AcceptedAt: now}, 0},
	} {
		f := fetcher{Importer: New(Options{Clock: clock.System{}, Local: acceptingEngine{}}), retentions: map[string]uint64{"": test.retention}}
		c := partitionCopy{Copy: partition.Copy{Next: 5}, accepted: test.accepted, freshness: freshness{at: now - test.behind, retention: galgo.Never}}
		err := f.checkTombstones(t.Context(), &c, 9)
		if err != nil || (c.stop == nil) != (test.want == 0) || c.stop != nil && c.stop.Reason != test.want {
			t.Errorf("%+v: %+v, %v", test, c.stop, err)
		}
	}
}
