package cli

import (
	"strings"
	"testing"
	"time"

	"galgo/internal/config"
)

// Two copies of a stream are restored. The one whose retention is resumed shows that the passes have run.
func TestPausedRetentionNeitherExpiresNorCompacts(t *testing.T) {
	t.Parallel()
	store := t.TempDir()
	source := startWithStore(t, store, func(c *config.Config) { c.DataMaintenance.Messages.Enabled = false })
	source.all("topic create shop.expiring --retention 1s", "topic create shop.compacted --set compaction=true --set compaction_dirty_ratio=0 --set segment_age=1s")
	for _, value := range []string{"old", "new"} {
		source.all("produce shop.expiring "+value, "produce shop.compacted --key k "+value)
	}
	source.all("backup create")

	r := startWithStore(t, store, func(c *config.Config) { c.DataMaintenance.Messages.Interval = 50 * time.Millisecond })
	r.all("restore --stream shop --as paused", "restore --stream shop --as resumed")
	messages := func(stream string) (all string) {
		for _, topic := range []string{".expiring", ".compacted"} {
			all += strings.Join(strings.Fields(r.expect("consume "+stream+topic+" --from start --to end", ExitOK).stdout), " ") + ";"
		}
		return all
	}
	resume := func(stream string) {
		r.all("restore resume-retention --stream " + stream)
		for end := time.Now().Add(time.Minute); messages(stream) != ";new;"; time.Sleep(50 * time.Millisecond) {
			if time.Now().After(end) {
				t.Fatalf("stream %s still has %q", stream, messages(stream))
			}
		}
	}
	resume("resumed")
	if got := messages("paused"); got != "old new;old new;" {
		t.Errorf("the paused stream has %q", got)
	}
	resume("paused")
}
