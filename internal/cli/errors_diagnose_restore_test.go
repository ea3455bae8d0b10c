package cli

import (
	"strings"
	"testing"
	"time"

	"galgo/internal/config"
	"galgo/internal/testutil/testenv"
)

// backUpOrders backs up three messages of shop.orders, of which the group billing has read one, and then reads the rest.
func backUpOrders(t *testing.T, store string) *backupRig {
	r := startWithStore(t, store)
	r.all("topic create shop.orders")
	for range 3 {
		r.all("produce shop.orders " + string(testenv.Noise(900_000)))
	}
	r.all("consume shop.orders --group billing --from start -n 1", "backup create", "consume shop.orders --group billing --to end")
	return r
}

func TestCommandsNameATopicThatIsBeingRestored(t *testing.T) {
	t.Parallel()
	store := t.TempDir()
	backUpOrders(t, store)
	r := startWithStore(t, store, func(c *config.Config) { c.Store.Rate = 1000 })
	r.all("topic create shop.orders", "group create shop.orders billing", "restore --topic shop.orders --as copy --no-wait")
	for !strings.Contains(r.expect("restore status", ExitOK).stdout, "importing") {
		time.Sleep(20 * time.Millisecond)
	}
	const cause = "shop.copy is being restored"
	for _, line := range []string{"consume shop.copy --from start --to end", "produce shop.copy x", "message poll shop copy 0 --first"} {
		r.expect("--timeout 2s "+line, ExitError, cause, "galgo restore status")
	}
	for _, line := range []string{"topic list", "topic list shop", "topic get shop.copy"} {
		r.expect(line, ExitOK, cause)
		r.expect(line+" -o json", ExitOK, `"restoring":true`)
	}
	for _, line := range []string{"group lag", "group lag --group billing"} {
		r.expect(line+" --over 0", ExitOK, "billing in shop.copy is left out")
	}
}

func TestLagInACopyCountsOnceTheGroupReadsIt(t *testing.T) {
	t.Parallel()
	const restart = "Restart the consumers"
	r := backUpOrders(t, t.TempDir())
	if got := r.expect("restore --topic shop.orders --as copy", ExitOK); strings.Contains(got.stderr, restart) {
		t.Errorf("a copy needs no restart: %s", got.stderr)
	}
	lines := []string{"group lag --over 0", "group lag --group billing --over 0"}
	for _, line := range lines {
		r.expect(line, ExitOK, "billing in shop.copy does not count")
	}
	r.all("consume shop.copy --group billing -n 1")
	for _, line := range lines {
		r.expect(line, ExitError, "is 1 message behind")
	}
	r.all("topic delete shop.orders --yes")
	r.expect("restore --topic shop.orders", ExitOK, restart)
	r.expect("group lag shop.orders --over 0", ExitError, "is 2 messages behind")
}

func TestSeekOfAWholeGroupLeavesOutAnUnusedCopy(t *testing.T) {
	t.Parallel()
	store := t.TempDir()
	backUpOrders(t, store)
	r := startWithStore(t, store, func(c *config.Config) { c.Store.Rate = 1000 })
	r.all("topic create shop.orders", "group create shop.orders billing", "restore --topic shop.orders --as copy --no-wait")
	for !strings.Contains(r.expect("restore status", ExitOK).stdout, "importing") {
		time.Sleep(20 * time.Millisecond)
	}
	for _, flags := range []string{"", "--all-topics"} {
		r.expect("--timeout 5s group seek billing --to end "+flags, ExitOK, "shop.copy is left out", "of topic shop.orders")
	}
}
