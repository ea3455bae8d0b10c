package cli

import (
	"strings"
	"testing"
	"time"
)

func instant() string { return time.Now().Format(time.RFC3339Nano) }

func TestRestoreRefusesATimeAfterTheNewestBackup(t *testing.T) {
	t.Parallel()
	r := startWithStore(t, t.TempDir())
	r.all("topic create shop.orders", "backup create", "produce shop.orders late")
	line := "restore --topic shop.orders --as copy --at " + instant()
	r.expect(line, ExitError, "no backup reaches", "run galgo backup create")
	r.all("backup create", line)
	r.expect("consume shop.copy --from start --to end", ExitOK, "late")
}

func TestRestoreSaysWhatAPointInTimeLacks(t *testing.T) {
	t.Parallel()
	r := startWithStore(t, t.TempDir())
	r.all("topic create shop.orders", "produce shop.orders one")
	beforePurge := instant()
	r.all("topic purge shop.orders --yes", "produce shop.orders two")
	afterPurge := instant()
	r.all("produce shop.orders three", "backup create", "produce shop.orders four")
	beforeDelete := instant()
	r.all("topic delete shop.orders --yes", "backup create")
	r.expect("restore --topic shop.orders --as a --at "+beforePurge, ExitNotFound, "no message up to", "were deleted before backup")
	r.expect("restore --topic shop.orders --as b --at "+afterPurge, ExitOK, "Warning: no backup from before that time", "at most")
	r.expect("restore --topic shop.orders --as c --at "+beforeDelete, ExitOK, "Warning: the messages of partition 0", "end with backup")
	r.expect("restore --topic shop.orders --as d -o json --at "+beforeDelete, ExitOK, `"warnings":["the messages of`)
}

func TestRestoreSaysWhatTheNewestBackupLacks(t *testing.T) {
	t.Parallel()
	r := startWithStore(t, t.TempDir())
	r.all("topic create a.x", "backup create", "topic create opt.t", "backup create")
	r.expect("restore --topic opt.typo", ExitNotFound, `-2 has no topic "opt.typo", and no earlier backup`)
}

func TestRestoreTakesAnEmptyTopicOnlyIfNoBackupHasMore(t *testing.T) {
	t.Parallel()
	r := startWithStore(t, t.TempDir())
	r.all("topic create shop.orders", "topic create shop.unused", "produce shop.orders one", "backup create", "topic purge shop.orders --yes", "backup create")
	r.expect("restore --topic shop.orders --as a", ExitError, "has no messages in the backup", "-2 restores it all the same", "messages in the older backup")
	r.expect("restore --topic shop.orders --as a --backup 2", ExitOK, "Warning: what is restored has no messages")
	r.expect("restore --topic shop.unused --as b", ExitOK, "Warning: what is restored has no messages")
}

func TestRestoreOfAPartNamesTheOtherSeries(t *testing.T) {
	t.Parallel()
	store := t.TempDir()
	lost := startWithStore(t, store)
	lost.all("topic create shop.orders", "topic create shop.other", "produce shop.orders one")
	old := strings.TrimSpace(lost.expect("backup create", ExitOK).stdout)

	r := startWithStore(t, store)
	r.all("topic create shop.orders", "backup create")
	r.expect("restore --topic shop.other", ExitNotFound, "other series", old)
	r.expect("restore --stream shop --as a", ExitError, "has no messages", old)
	r.all("produce shop.orders early", "backup create")
	r.expect("restore --stream shop --as a", ExitOK, "Warning: this restores from series", old)
	if got := r.expect("restore --stream shop --as b --backup "+old, ExitOK); strings.Contains(got.stderr, "Warning") {
		t.Errorf("the series was named: %s", got.stderr)
	}
}
