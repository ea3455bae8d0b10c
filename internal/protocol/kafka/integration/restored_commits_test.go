package integration

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

func TestOnlyAUserOfTheGroupCanRepeatARestoredCommit(t *testing.T) {
	t.Parallel()
	_, store := backedUpCrew(t, func(owner *crew) { owner.leave(owner.join("consumer", time.Minute)) })
	c := slowCrew(t)
	c.deleteOrders()
	c.restoreOrders(store, "orders", "importing")
	stranger := c.as("stranger", 0, true)
	for _, guess := range []int64{4, 5} {
		stranger.code(stranger.commit(outsider, 0, guess, ""), kerr.CoordinatorLoadInProgress)
	}
}

func TestPartitionsWithoutACommitInACopyDoNotCount(t *testing.T) {
	t.Parallel()
	c, store := backedUpCrew(t)
	c.code(c.commit(outsider, 1, 0, ""), nil)
	c.restoreOrders(store, "copy", "done")
	if g := c.Do("GET /v1/consumer-groups/crew", "").Want(http.StatusOK).Body; strings.Contains(g, "partitions_without_commit") {
		t.Errorf("got %s", g)
	}
}
