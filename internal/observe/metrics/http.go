package metrics

import (
	"log/slog"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"golang.org/x/sync/semaphore"

	"galgo"
	"galgo/internal/broker/limits"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/httpapi"
)

// scrapesMax limits the concurrent scrapes on a listener, because each holds all its series in
// memory.
const scrapesMax = 8

const tooManyScrapes = "too many concurrent scrapes; try again"

// Handler serves the metrics without authentication. It includes the series with names of users, topics
// and consumer groups only if names is true.
func (m *Metrics) Handler(names bool) http.Handler {
	slots := semaphore.NewWeighted(scrapesMax)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !slots.TryAcquire(1) {
			http.Error(w, tooManyScrapes, http.StatusServiceUnavailable)
			return
		}
		defer slots.Release(1)
		m.serve(w, r, names, func(sample) bool { return names })
	})
}

// Route serves the metrics to users with the read_servers permission. A user sees the names of only
// those topics that the user may describe, and those of users only with read_users.
func (m *Metrics) Route(path string) httpapi.Route {
	slots := semaphore.NewWeighted(scrapesMax)
	users := limits.NewPerUser(scrapesMax / 2)
	return httpapi.Route{Pattern: "GET " + path, Uncounted: true, Serve: func(r *httpapi.Request) error {
		if err := authorize(r); err != nil {
			return err
		}
		for _, limit := range []*semaphore.Weighted{users.Of(r.Session.Actor.User), slots} {
			if !limit.TryAcquire(1) {
				r.Server.Broker.Limits().Refused("scrapes", slog.String("address", r.RemoteAddr))
				return httpapi.Coded(galgo.CodeTransientNotAccepted, tooManyScrapes)
			}
			defer limit.Release(1)
		}
		seesUsers := r.Conn.View().Allows(r.Session.Actor, metadata.RuleReadUsers, 0, 0)
		m.serve(r.Writer(), r.Request, seesUsers, func(s sample) bool { return s.isShownTo(r.Conn.View(), r.Session.Actor) })
		return nil
	}}
}

func (s sample) isShownTo(view *metadata.View, who schema.Actor) bool {
	return view.MayInspectTopic(who, s.topic) && (s.group == "" || view.Decide(who, policy.ACLDescribe.On(policy.ACLOnGroup, s.group), true))
}

// authorize checks the user's permission. If the local metadata grants it, no other node is
// contacted, because metrics matter most when there is no quorum.
func authorize(r *httpapi.Request) error {
	code := r.Try(func() galgo.Code {
		if !r.Conn.View().Allows(r.Session.Actor, metadata.RuleServerInfo, 0, 0) {
			return galgo.CodeUnauthorized
		}
		return galgo.CodeOK
	})
	if code == galgo.CodeUnauthorized {
		return httpapi.Coded(code, "reading the metrics requires the role monitor, or the read_servers permission")
	}
	return r.Refusal(code)
}

func (m *Metrics) serve(w http.ResponseWriter, r *http.Request, seesUsers bool, sees func(sample) bool) {
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(httpapi.StallTime)) // Fails only for a writer without a connection.
	registry := prometheus.NewRegistry()
	registry.MustRegister(scrape{m.watched(), sees, seesUsers})
	promhttp.HandlerFor(registry, promhttp.HandlerOpts{ErrorHandling: promhttp.ContinueOnError}).ServeHTTP(w, r)
}
