package httpintegration

import (
	"net/http"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/config"
	"galgo/internal/protocol/httpapi/apitest"
)

// A server that starts over with an empty directory gives its partitions the same numbers again.
func TestACursorOfOtherDataSkipsNothing(t *testing.T) {
	before, after := start(t), furnish(apitest.Start(t))
	send(before, 0, "a", "b")
	send(after, 0, "c", "d", "e")
	after.Do("GET "+topic+"/messages?cursor="+read(before, "").Cursor, "").Want(200, `"text":"c"`, `{"partition":0,"reason":"recreated"}`)
}

func TestResumedEventsTellWhatRemains(t *testing.T) {
	inRig(t, false, func(r *rig) {
		first := listen(r.T, r.open(follow, "")).want("position", "")
		must(r.T, first.close())
		r.fill(2)
		_, data := listen(r.T, r.open(follow+"?preview=1&cursor="+first.id, "")).next()
		equal(r.T, "first position", data, `{"remaining":2}`)
	})
}

// Without an id the client would connect again at a later end.
func TestEventsHaveAnIDBeforeTheirFirstReadFails(t *testing.T) {
	inRig(t, false, func(r *rig) {
		r.onPoll(func(backend.PollRequest, func(backend.PollReply)) bool { r.node.Stale.Store(true); return false })
		listen(r.T, r.open(follow, "")).want("position", "").want("end", "transient_not_accepted")
	})
}

func TestAReadWaitsUntilItsNodeHasAppliedAPurge(t *testing.T) {
	inRig(t, false, func(r *rig) {
		r.do("POST "+topic+"/purge", "")
		r.fill(2)
		r.onPoll(func(request backend.PollRequest, done func(backend.PollReply)) bool {
			r.node.OnPoll = nil
			request.Plan.Reset()
			request.Plan.End = 5 // as before the purge
			done(backend.PollReply{Code: galgo.CodeOK})
			return true
		})
		r.do("GET "+topic+"/messages?offset=1&preview=1", "", `"messages":[{"partition":0,"offset":1,`)
	})
}

func (r *rig) onPoll(hook func(backend.PollRequest, func(backend.PollReply)) bool) {
	r.node.Between(func() { r.node.OnPoll = hook })
}

func TestPagesOfOtherOriginsMayReadTheCursorOfLines(t *testing.T) {
	n := start(t, func(c *config.Config) {
		c.HTTP.CORS.Enabled, c.HTTP.CORS.Origins = true, []string{"http://localhost:1"}
	})
	a := n.Do("GET "+topic+"/messages?format=ndjson", "", "Origin: http://localhost:1").Want(http.StatusOK)
	exposed := strings.Join(a.Header.Values("Access-Control-Expose-Headers"), ",")
	for _, name := range []string{"Galgo-Cursor", "Galgo-Remaining", "Galgo-Gaps"} {
		equal(t, name, strings.Contains(exposed, name), true)
	}
}
