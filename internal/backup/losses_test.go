package backup

import (
	"bytes"
	"context"
	"slices"
	"testing"

	"galgo/internal/backup/archive"
	"galgo/internal/partition"
)

type fakeTier struct{ lost, suspects []partition.Upload }

func (f *fakeTier) LostUploads(context.Context) []partition.Upload { return f.lost }
func (f *fakeTier) SuspectEverywhere(u partition.Upload)           { f.suspects = append(f.suspects, u) }

func (n *tierNode) restartWithLost(lost ...partition.Upload) *fakeTier {
	f := &fakeTier{lost: lost}
	n.restart()
	n.o.Tier = func() Tier { return f }
	return f
}

func TestACorruptUploadIsLostUntilItIsBack(t *testing.T) {
	n := newTierNode(t)
	u, name := n.upload(2, 0).Upload, slices.Min(n.objects("/segments/2/"))
	sound, _ := n.store.Object(name)
	flipped := bytes.Clone(sound)
	flipped[10]++
	n.store.SetObject(name, flipped)
	n.restartWithLost(u)
	n.mustBackUp(true)
	n.restartWithLost()
	n.mustBackUp(true)
	n.store.SetObject(name, sound)
	n.restartWithLost(u)
	n.mustBackUp(false)
}

func TestAMissingUploadIsReportedAndTheRestIsCounted(t *testing.T) {
	n := newTierNode(t)
	n.segments[2] = []partition.SegmentInfo{n.upload(2, 0), n.upload(2, 1), n.upload(2, 2)}
	n.store.Remove(slices.Min(n.objects("/segments/2/")))
	tier := n.restartWithLost()
	n.mustBackUp(true)
	m, err := archive.ReadManifest(t.Context(), n.store, archive.ID{Series: n.series().ID(), Number: n.number})
	if n.must(err); m.Messages != 2 || !slices.Equal(tier.suspects, []partition.Upload{n.segments[2][0].Upload}) {
		t.Errorf("the backup has %d messages, and suspects %+v", m.Messages, tier.suspects)
	}
}
