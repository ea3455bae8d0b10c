package data

import "testing"

// The rules for checkpoints and for bytes from peers hold also where the disk is encrypted.
func TestSealedShard(t *testing.T) {
	sealed(t)
	for name, test := range map[string]func(*testing.T){
		"inside the log": TestStartAfterACheckpointInsideTheLog, "without what the log begins behind": TestStartWithoutWhatTheLogBeginsBehind,
		"several segments": TestCheckpointOfSeveralSegments, "rot": TestRotInATransferIsFound, "unpaired table": TestTableThatWasNotPaired,
		"table named": TestTableMustBeTheOneNamed, "order": TestOrderOfADataCheckpoint, "idle groups": TestIdleGroupsStayInTheTable,
		"placed once": TestPlacedBatchesAreWrittenOnce, "placed and damaged": TestDamageOfADurablePlacedBatchIsRefused,
		"placed and torn": TestTornPlacedBatchIsCut, "placed in doubt": TestPlacedBatchInDoubtIsWrittenAgain,
		"placed above an install": TestResumedInstallKeepsPlacedBatches,
	} {
		t.Run(name, test)
	}
}
