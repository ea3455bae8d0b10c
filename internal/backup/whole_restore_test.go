package backup

import (
	"testing"
	"time"

	"galgo/internal/backup/archive"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr/membership"
)

func (n *tierNode) restoreAll(steps ...metadata.RestoreStep) {
	for _, step := range steps {
		op := metadata.RestoreOp{Step: step, Number: 1, Index: n.View().Restore().Batches}
		if step == metadata.RestoreAdd {
			topic := metadata.RestoredTopic{Stream: "s", Name: "t", Options: schema.DefaultTopicOptions(), Epochs: []uint32{0}}
			topic.Options.Configs = schema.NewTopicConfigs(map[string]string{schema.ConfigRemoteStorage: "true"})
			op.Batch = metadata.RestoreBatch{Streams: []metadata.RestoredStream{{Name: "s"}}, Topics: []metadata.RestoredTopic{topic}}
		}
		body, _ := n.View().Place(schema.OperationRestore, op.Encode(), func(*metadata.View, []metadata.NewPartitions) [][]membership.NodeID {
			return [][]membership.NodeID{{0}}
		})
		n.must(Propose(n.t.Context(), n.o.Clock, n, schema.OperationRestore, body))
	}
	time.Sleep(5 * time.Second)
}

// beginAdoption makes the node a new cluster, whose whole restore borrows from the old one.
func (n *tierNode) beginAdoption() {
	lender := n.series().ID()
	n.found(false)
	n.o.Clock, n.o.WatchInterval = clock.System{}, time.Second
	n.restoreAll(metadata.RestoreBegin, metadata.RestoreAdd)
	go n.Run(n.t.Context())
	n.mustOwn()
	n.must(archive.Loan{Lender: lender, Borrower: n.series().ID()}.Write(n.t.Context(), n.store))
	time.Sleep(5 * time.Second)
}

func TestAWholeRestoreLeavesNoEmptyBackup(t *testing.T) {
	for backups, steps := range [][]metadata.RestoreStep{{metadata.RestoreAbort, metadata.RestoreRemove}, {metadata.RestoreImport, metadata.RestoreOpen}} {
		inVirtualTime(t, func(n *tierNode) {
			if n.beginAdoption(); len(n.objects("/manifests/")) != 1 || len(n.objects("/borrowers/")) != 1 {
				n.t.Errorf("during the restore the store has %q", n.store.Names())
			}
			n.must(n.releaseLoans(n.t.Context(), n.View().Backups()))
			if len(n.objects("/borrowers/")) != 1 {
				n.t.Error("a slow node releases the loan of a running restore")
			}
			if n.restoreAll(steps...); len(n.objects("/manifests/")) != 1+backups || len(n.objects("/borrowers/")) != 0 {
				n.t.Errorf("after the steps %v it has %q", steps, n.store.Names())
			}
		})
	}
}

func TestALongAttemptEndsWithItsSeries(t *testing.T) {
	inVirtualTime(t, func(n *tierNode) {
		n.beginAdoption()
		go n.Watch(n.t.Context())
		n.must(n.series().WriteOwner(n.t.Context(), closingOwner))
		time.Sleep(5 * time.Second)
		n.mustOwn()
	})
}

func TestARestoreThatIsCancelledEarlyLeavesNoEmptyBackup(t *testing.T) {
	steps := []metadata.RestoreStep{metadata.RestoreBegin, metadata.RestoreAdd, metadata.RestoreAbort, metadata.RestoreRemove}
	for before := 1; before <= len(steps); before++ {
		inVirtualTime(t, func(n *tierNode) {
			n.found(false)
			n.o.Clock = clock.System{}
			n.restoreAll(steps[:before]...)
			n.propose(metadata.BackupOp{Step: metadata.BackupRequest})
			go n.Run(n.t.Context())
			time.Sleep(5 * time.Second)
			n.restoreAll(steps[before:]...)
			if failure := n.View().Backups().Failure.Reason; len(n.objects("/manifests/")) != 1 || failure != errRestoreUndone.Error() {
				n.t.Errorf("an attempt after %d steps leaves %q, and the failure %q", before, n.objects("/manifests/"), failure)
			}
		})
	}
}
