package node

import "testing"

func TestConfiguredLimitsOfWaitingPolls(t *testing.T) {
	watch(t, 1, func(w *watched) {
		polls := &w.options.Config.Limits.Polls
		polls.Waiting, polls.WaitingPerSession = 100, 7
		w.start(0, empty()).serves(w.T)
		w.scrape(0).is(100, `limit_max{limit="waiting_polls"`).is(7, `limit_max{limit="waiting_polls_per_session"`)
	})
}
