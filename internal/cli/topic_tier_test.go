package cli

import (
	"strings"
	"testing"
	"time"

	"galgo/client/galgotest"
	"galgo/internal/config"
)

func TestLocalRetentionIsRefusedWithoutAStore(t *testing.T) {
	t.Parallel()
	r := backupRig{t, live(t, 1)}
	for _, command := range []string{"topic create orders.new ", "topic update orders.events "} {
		r.expect(command+"--local-retention 1d", ExitError, "store.url")
		r.expect(command+"--set remote.storage.enable=true", ExitError, "needs store.url")
		r.expect(command+"--local-retention 7", ExitError, "want an age")
	}
}

func TestLocalRetentionInBothSpellings(t *testing.T) {
	t.Parallel()
	r := backupRig{t, []string{"GALGO_ADDRESS=" + galgotest.StartWith(t, "store.url=file://"+t.TempDir()).Addr(), "GALGO_HOME=" + t.TempDir()}}
	const update, get = "topic update shop.log ", "topic get shop.log --output words"
	r.expect("topic create shop.log --local-retention 2s,10GB", ExitOK)
	r.expect("topic create shop.table --compact", ExitOK)
	r.expect(get, ExitOK, "local_retention 2s,10GB", "Cold 0 B", "one copy")
	r.expect("topic get shop.log", ExitOK, "local_retention 2s,10GB")
	r.expect("topic list --output words", ExitOK, "Local Cold To Upload")
	r.expect("topic list shop --output json", ExitOK, `"cold_bytes":0`)
	if got := run([]string{"cluster", "status"}, r.environ, ""); !strings.Contains(got.stderr, "galgo backup copy") {
		t.Errorf("the status says %s", got.stderr)
	}
	r.expect("topic update shop.table --local-retention 1d", ExitError, "compacted topic cannot have local_retention")
	for flags, why := range map[string]string{
		"--compact":                    "compacted topic cannot have local_retention",
		"--set cleanup.policy=compact": "compacted topic cannot have local_retention",
		"--set retention.ms=1999":      "exceeds retention.ms",
		"--set retention.bytes=9999999 --set local.retention.bytes=-1":              "exceeds retention.bytes",
		"--set remote.log.copy.disable=true":                                        "not supported",
		"--set remote.storage.enable=false --set remote.log.delete.on.disable=true": "not supported",
	} {
		r.expect(update+flags, ExitError, why)
	}
	r.expect(update+"--retention 1s", ExitOK)
	r.expect(update+"--set local.retention.bytes=-2", ExitOK)
	r.expect(get, ExitOK, "local_retention 2s ")
	r.expect(update+"--set remote.storage.enable=false", ExitOK)
	r.expect(get, ExitOK, "remote.storage.enable false")
	r.expect("topic create shop.years --local-retention 9y,1GB", ExitOK)
	r.expect("topic get shop.years --output words", ExitOK, "local_retention 9y,1GB")
	r.expect("backup create", ExitOK)
	r.expect("backup status", ExitOK, "Requests of ", "delete since its start; 0 failed", "one copy")
	r.expect("stream delete shop --yes", ExitOK)
	r.expect("backup status", ExitOK, "Create any topic")
}

func TestARefusedLocalRetentionNamesTheSettingThatIsMissing(t *testing.T) {
	t.Parallel()
	for store, want := range map[string]string{"": "needs store.url,", t.TempDir(): "needs a backup.interval"} {
		r := startWithStore(t, store)
		r.all("topic create shop.log")
		r.expect("topic update shop.log --local-retention 1d", ExitError, want)
		r.expect("topic create shop.history --local-retention 1d", ExitError, want)
	}
}

func TestSkipLostNeedsALostSegmentOfATopicThatMayBeTrimmed(t *testing.T) {
	t.Parallel()
	r := startWithStore(t, t.TempDir(), func(c *config.Config) { c.Backup.Interval = time.Hour })
	const skip = "partition skip-lost shop.log --offset 0 "
	r.all("topic create shop.log --local-retention 1d", "produce shop.log one", "user create reader secret-1 -s shop.log:read_topic")
	r.expect(skip, ExitUsage, "want --partition")
	r.expect(skip+"--partition 0", ExitError, "no uploaded segment")
	r.expect(skip+"--partition 1", ExitNotFound)
	r.expect(skip+"--partition 0 --username reader --password secret-1", ExitDenied)
	r.all("topic update shop.log --set protected=true")
	r.expect(skip+"--partition 0", ExitError, "protected")
	r.expect("audit", ExitOK, "skip lost segment")
}
