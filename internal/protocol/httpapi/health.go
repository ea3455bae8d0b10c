package httpapi

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"time"

	"golang.org/x/sync/semaphore"
)

// Bounds on what clients can make the server hold.
const (
	connectionsMax = 64
	headerMax      = 8 << 10
	headerTime     = 5 * time.Second
	requestTime    = 10 * time.Second
	idleTime       = 30 * time.Second
)

// Status is the response to a health probe: OK, or what the node is waiting for.
type Status struct {
	OK       bool     `json:"ok"`
	Phase    string   `json:"phase"`
	WaitsFor []string `json:"waits_for,omitempty"`
	// Warnings need an operator's attention, but are no reason to route clients elsewhere.
	Warnings []string `json:"warnings,omitempty"`
}

// Health is implemented by the node. Any goroutine may call it. ctx ends after a bounded time.
type Health interface {
	// Live reports whether the process works. If it does not, it should be restarted.
	Live(ctx context.Context) Status
	// Ready reports whether the node serves clients and has caught up as far as it can.
	Ready(ctx context.Context) Status
}

// Serve serves /livez, /readyz and /metrics on a listener until ctx ends. It then closes the
// listener and returns nil.
func Serve(ctx context.Context, l net.Listener, h Health, metrics http.Handler, guard *OriginGuard, log *slog.Logger) error {
	server := &http.Server{
		Handler: guard.protect(handler(h, metrics)), MaxHeaderBytes: headerMax, ReadHeaderTimeout: headerTime, ReadTimeout: requestTime,
		WriteTimeout: requestTime, IdleTimeout: idleTime, ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelDebug),
		BaseContext: func(net.Listener) context.Context { return ctx },
	}
	stop := context.AfterFunc(ctx, func() { server.Close() })
	defer stop()
	slots := semaphore.NewWeighted(connectionsMax)
	err := server.Serve(limitTo(l, slots))
	if errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return err
}

func handler(h Health, metrics http.Handler) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", metrics)
	for path, probe := range map[string]func(context.Context) Status{"/livez": h.Live, "/readyz": h.Ready} {
		mux.HandleFunc("GET "+path, func(w http.ResponseWriter, r *http.Request) {
			ctx, cancel := context.WithTimeout(r.Context(), requestTime/2)
			defer cancel()
			writeStatus(w, probe(ctx))
		})
	}
	return mux
}

func writeStatus(w http.ResponseWriter, s Status) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	if !s.OK {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	_ = json.NewEncoder(w).Encode(s) // the client may be gone
}
