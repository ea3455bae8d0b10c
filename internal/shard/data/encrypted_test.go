package data

import "testing"

// The rules for checkpoints and for bytes from peers hold also where the disk is encrypted.
func TestEncryptedShard(t *testing.T) {
	encrypted(t)
	for name, test := range map[string]func(*testing.T){
		"inside the log": TestStartAfterACheckpointInsideTheLog, "without what the log begins behind": TestStartWithoutWhatTheLogBeginsBehind,
		"several segments": TestCheckpointOfSeveralSegments, "rot": TestCorruptionInATransferIsFound, "unpaired table": TestTableThatWasNotPaired,
		"table named": TestTableMustBeTheOneNamed, "order": TestOrderOfADataCheckpoint, "idle groups": TestIdleGroupsStayInTheTable,
		"placed once": TestDirectWritesAreWrittenOnce, "placed and damaged": TestCorruptionOfADurableDirectWriteIsRefused,
		"placed and torn": TestTornDirectWriteIsCut, "placed in doubt": TestDirectWriteInDoubtIsWrittenAgain,
		"placed above an install": TestResumedInstallKeepsDirectWrites,
	} {
		t.Run(name, test)
	}
}
