package metadata

import (
	"testing"

	"galgo/internal/metadata/schema"
)

// wantPurgeTo purges a topic, and checks the epoch of its first partition.
func (r *rig) wantPurgeTo(stream, topic, epoch uint32) {
	r.t.Helper()
	old, _ := r.m.View().PartitionAt(stream, topic, 0)
	r.must(schema.OperationPurgeTopic, deleteTopicBody(id(stream), id(topic)))
	p, _ := r.m.View().PartitionAt(stream, topic, 0)
	if base, ok := p.EpochBaseAt(old.PurgeGeneration); p.OffsetEpoch != epoch || !ok || base != old.EpochBase() {
		r.t.Errorf("a purge leads to epoch %d from base %d, want epoch %d from base %d", p.OffsetEpoch, base, epoch, old.EpochBase())
	}
}

func TestPurgeAfterARestorePassesTheLostEpochs(t *testing.T) {
	r := newRig(t).raise()
	r.choose = on(0)
	for i, c := range []struct {
		hours uint64
		want  uint32
	}{{0, 5}, {0, 7 + 2*16}, {0, 7 + 3*16}, {24, 7 + 4*16 + 24}, {9000, 7 + 5*16 + 1000}} {
		if i == 1 {
			r.raiseToLevel5()
		}
		number := uint64(i + 1)
		ops := wholeRestore(t, number)
		ops[0].Source.Time = r.now() - c.hours*microsPerHour
		ops[1].Batch.Users, ops[2].Batch.Tokens, ops[2].Batch.Groups = nil, nil, nil
		r.restore(append(ops, RestoreOp{Step: RestoreOpen, Number: number})...)
		if p, _ := r.m.View().PartitionAt(3, 2, 0); p.OffsetEpoch != 4 {
			t.Errorf("restore %d has moved the messages to epoch %d", number, p.OffsetEpoch)
		}
		r.wantPurgeTo(3, 2, c.want)
		r.wantPurgeTo(3, 2, c.want+1)
		r.must(schema.OperationDeleteStream, schema.StreamRequest{Stream: id(3)}.Append(nil))
	}
}

func TestPurgeAfterARecoveryPassesTheLostEpochs(t *testing.T) {
	for lost, want := range map[bool]uint32{false: 1, true: 3 + 17} {
		r := clusterRig(t)
		r.raiseToLevel5()
		topic, _ := r.m.View().Topic(id(0), id(0))
		topic.OffsetEpoch = 3 // Removed partitions leave this, which alone must not make a purge skip.
		r.recover(Recovery{LostOps: lost, Emptied: []EmptiedGroup{{2, 1}}})
		if p, _ := r.m.View().PartitionAt(0, 0, 1); p.OffsetEpoch != want {
			t.Errorf("the emptied partition has epoch %d, want %d", p.OffsetEpoch, want)
		}
		r.wantPurgeTo(0, 0, want)
	}
}
