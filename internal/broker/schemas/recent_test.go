package schemas

import (
	"testing"
	"time"

	"galgo/internal/metadata/subjects"
)

func TestADeletionIsRecentOnlyForAPeriod(t *testing.T) {
	c := newTestConn(t)
	c.want(0, c.evolve("int"))
	c.want(0, c.evolve("long"))
	service, now := c.caller().service, time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC)
	for i, latest := range []uint32{1, 0} {
		c.want(0, errorOf(c.caller().Delete(ordersValue, subjects.Latest, false)))
		c.Refresh(t.Context())
		for _, want := range []int{2 + i, 2 + i, 1} {
			got := service.For(t.Context(), c, c.user.Actor()).RecentOfTopic("s.orders", false, now, time.Hour)
			if len(got) != want || got[want-1].SchemaID() != latest {
				t.Errorf("at %v: %v, want %d versions that end with the id %d", now, got, want, latest)
			}
			now = now.Add(time.Hour)
		}
	}
}
