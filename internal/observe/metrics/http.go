package metrics

import (
	"log/slog"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"golang.org/x/sync/semaphore"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/protocol/httpapi"
)

// scrapesMax bounds the scrapes that a listener serves at a time: each holds all its series in memory.
const scrapesMax = 8

const tooManyScrapes = "too many scrapes are under way; try again"

// Handler serves the metrics to anybody. The series that name topics and consumer groups are there only with names.
func (m *Metrics) Handler(names bool) http.Handler {
	places := semaphore.NewWeighted(scrapesMax)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !places.TryAcquire(1) {
			http.Error(w, tooManyScrapes, http.StatusServiceUnavailable)
			return
		}
		defer places.Release(1)
		m.serve(w, r, func(*metadata.Topic) bool { return names })
	})
}

// Route serves the metrics to users who may read servers, with the names of the topics that they may read.
func (m *Metrics) Route(path string) httpapi.Route {
	places := semaphore.NewWeighted(scrapesMax)
	return httpapi.Route{Pattern: "GET " + path, Uncounted: true, Serve: func(r *httpapi.Request) error {
		if err := authorize(r); err != nil {
			return err
		}
		if !places.TryAcquire(1) {
			r.Server.Broker.Limits().Refused("scrapes", slog.String("address", r.RemoteAddr))
			return httpapi.Coded(galgo.CodeTransientNotAccepted, tooManyScrapes)
		}
		defer places.Release(1)
		m.serve(r.Writer(), r.Request, func(t *metadata.Topic) bool {
			return r.Conn.View().Allows(r.Session.Actor, metadata.RuleGetTopic, t.Stream, t.ID)
		})
		return nil
	}}
}

// authorize asks no other node about a user who has the right here: metrics matter most when there is no quorum.
func authorize(r *httpapi.Request) error {
	code := r.Try(func() galgo.Code {
		if !r.Conn.View().Allows(r.Session.Actor, metadata.RuleServerInfo, 0, 0) {
			return galgo.CodeUnauthorized
		}
		return galgo.CodeOK
	})
	if code == galgo.CodeUnauthorized {
		return httpapi.Coded(code, "reading the metrics takes the right read_servers")
	}
	return r.Refusal(code)
}

func (m *Metrics) serve(w http.ResponseWriter, r *http.Request, sees func(*metadata.Topic) bool) {
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(httpapi.StallTime)) // fails only where there is no connection
	registry := prometheus.NewRegistry()
	registry.MustRegister(scrape{m.watched(), sees})
	promhttp.HandlerFor(registry, promhttp.HandlerOpts{ErrorHandling: promhttp.ContinueOnError}).ServeHTTP(w, r)
}
