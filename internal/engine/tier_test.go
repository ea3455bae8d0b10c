package engine

import (
	"bytes"
	"errors"
	"fmt"
	"testing"
	"time"

	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/storage/segment"
	"galgo/internal/storage/superblock"
	"galgo/internal/verify"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// uploadedShelf is a shelf at level 5. Its methods act on the first segment.
type uploadedShelf struct {
	*shelf
	upload partition.Upload
}

func newUploadedShelf(t *testing.T, nodes int) *uploadedShelf {
	worldChooseNodes = func(*metadata.View, []metadata.NewPartitions) [][]membership.NodeID {
		return [][]membership.NodeID{[]membership.NodeID{0, 1, 2}[:nodes]}
	}
	t.Cleanup(func() { worldChooseNodes = nil })
	s := &uploadedShelf{shelf: newShelf(t, nodes, 100, (*cluster).raise)}
	s.upload = partition.Upload{Series: 1, Group: s.group, Pieces: 1, Layout: partition.UploadLayout{BlockShift: 10, PieceShift: 12}}
	return s
}

// record uploads the segment, and begins the next.
func (s *uploadedShelf) record() {
	s.asking("the upload is recorded", func(w *world, done func(bool)) {
		stats, _ := w.engine.Stats(s.group)
		w.engine.Tier().Seal(s.group, 0)
		w.engine.Tier().RecordUpload(partition.Uploaded{Upload: s.upload, Size: stats.SizeBytes}, done)
	})
	s.sent = s.sendMany(s.group, s.sent, 1)
	s.all(s.group, len(s.sent))
}

func (s *uploadedShelf) await(node int, want segment.Residence) {
	s.t.Helper()
	reached := false
	s.scrubUntil(fmt.Sprintf("node %d has residence %d", node, want), 0, func() bool {
		s.nodes[node].engine.Tier().TierStates(func(all []partition.TierState) { reached = len(all) == 1 && all[0].Sealed[0].Residence == want })
		return reached
	})
}

func (s *uploadedShelf) evict(nodes ...int) {
	s.t.Helper()
	for _, i := range nodes {
		s.nodes[i].engine.Tier().Evict(s.group, s.upload.Start(), s.upload, false, func(bool) {})
		s.await(i, partition.Cold)
	}
}

func (s *uploadedShelf) recall(node int) {
	s.t.Helper()
	tier := s.nodes[node].engine.Tier()
	tier.BeginRecall(s.group, s.upload.Start(), func(r partition.Recall) {
		if err := errors.Join(r.Write(s.right), r.Sync()); err != nil {
			s.t.Error(err)
		}
		tier.EndRecall(s.group, r, func(bool) {})
	})
	s.await(node, partition.Local)
}

func (s *uploadedShelf) wantStoreRead(node int, from uint64) {
	s.t.Helper()
	if got, err := s.read(node, from); !errors.As(err, new(*partition.Pending)) {
		s.t.Errorf("node %d reads %d messages from a file that is in doubt: %v", node, len(got), err)
	}
}

func TestACorruptFileThatNoPeerHasIsRecalled(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		s := newUploadedShelf(t, nodes)
		s.record()
		s.evict([]int{1, 2}[:nodes-1]...)
		s.flip(0, 3, 300)
		s.nodes[0].engine.Tier().Repair(s.group, partition.Position{Pos: uint64(3 * s.size)})
		for range 2 { // The scrub saves it meanwhile.
			s.await(0, partition.Damaged)
		}
		s.wantRead(0, 4, len(s.sent))
		s.restart(0)
		s.await(0, partition.Damaged)
		s.wantRead(0, 4, len(s.sent))
		s.nodes[0].engine.Tier().Contest(s.group, s.upload.Start(), 1)
		s.wantStoreRead(0, 4)
		s.recall(0)
		s.wantMended(0, time.Hour)
		s.wantRead(0, 0, len(s.sent))
	}
}

func TestAContestedFileDoesNotWinAgainstColdReplicas(t *testing.T) {
	s := newUploadedShelf(t, 3)
	s.record()
	s.evict(1, 2)
	s.forge(0, 3)
	s.nodes[0].engine.Tier().Contest(s.group, s.upload.Start(), uint64(len(s.right)))
	for range 2 { // The scrub saves it meanwhile.
		s.await(0, partition.Damaged)
	}
	s.restart(0)
	s.await(0, partition.Damaged)
	s.wantStoreRead(0, 3)
	if s.recall(0); !bytes.Equal(s.durable(0), s.right) {
		t.Error("the wrong batch stays")
	}
}

func TestATransferLeavesOutWhatItsSourcesEvict(t *testing.T) {
	for _, midway := range []bool{false, true} {
		s := newUploadedShelf(t, 3)
		s.kill(2)
		s.sent = s.sendMany(s.group, s.sent, 300)
		s.record()
		s.checkpoints()
		if midway {
			asked := map[uint8]bool{}
			s.lost = func(m vsr.Message) bool {
				if m.Kind == vsr.MessageRequestChunk && m.Group == vsr.GroupID(s.group) && m.Offset > 0 {
					asked[m.To] = true
					return true
				}
				return false
			}
			s.start(2, false)
			s.until("both have offered the file", func() bool { return len(asked) == 2 })
		}
		if s.evict(0, 1); !midway {
			s.start(2, false)
		}
		s.lost = func(vsr.Message) bool { return false }
		s.await(2, partition.Cold)
		s.wantRead(2, len(s.sent)-1, len(s.sent))
		if st := s.status(2, s.group); st.Bytes >= uint64(len(s.right)) || s.disks[2].Bytes(s.file) != nil {
			t.Errorf("it has %d bytes", st.Bytes)
		}
	}
}

func TestVerifyAcceptsColdSegments(t *testing.T) {
	s := newUploadedShelf(t, 3)
	s.record()
	s.evict(0, 1)
	var sources []verify.Source
	for i := range 3 {
		s.kill(i)
		if err := superblock.WriteBoot(s.disks[i], superblock.Boot{Number: s.lives[i]}); err != nil {
			t.Fatal(err)
		}
		sources = append(sources, verify.Source{Name: fmt.Sprint(i), Disk: s.disks[i]})
	}
	for n, cold := range map[int]int{2: len(s.right), 3: 0} {
		if r, err := verify.Repair(t.Context(), sources[:n]); err != nil || !r.Sound || len(r.Repaired) > 0 || r.ColdBytes != uint64(cold) {
			t.Errorf("%d directories: %+v, %v", n, r, err)
		}
	}
}

func TestSegmentsOfATieredTopicRollEarly(t *testing.T) {
	for want, configs := range map[uint64]map[string]string{
		128 << 20:   {},
		10_000_000:  {schema.ConfigLocalRetentionBytes: "40000000"},
		1 << 20:     {schema.ConfigLocalRetentionBytes: "0"},
		300_000_000: {schema.ConfigLocalRetentionBytes: "0", schema.ConfigSegmentBytes: "300000000"},
	} {
		configs[schema.ConfigRemoteStorage] = "true"
		var r partition.Retention
		if addTier(&r, &schema.TopicOptions{SegmentSize: 1 << 30, Configs: schema.NewTopicConfigs(configs)}); r.RollBytes != want {
			t.Errorf("%v: %d bytes", configs, r.RollBytes)
		}
	}
}
