package logging

import (
	"context"
	"log/slog"
	"slices"

	"galgo/internal/config"
)

// levelHandler applies the configured level. Loggers with the attribute log=audit follow
// system.logging.audit instead, so that a quiet log level does not suppress audit records.
type levelHandler struct {
	slog.Handler
	level slog.Level
	audit bool
}

func withLevel(h slog.Handler, c config.Logging) *slog.Logger {
	return slog.New(levelHandler{h, c.SlogLevel(), c.Audit})
}

func (h levelHandler) Enabled(_ context.Context, level slog.Level) bool { return level >= h.level }

func (h levelHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	if slices.ContainsFunc(attrs, slog.String("log", "audit").Equal) {
		h.level = config.LevelOff
		if h.audit {
			h.level = slog.LevelInfo
		}
	}
	h.Handler = h.Handler.WithAttrs(attrs)
	return h
}

func (h levelHandler) WithGroup(name string) slog.Handler {
	h.Handler = h.Handler.WithGroup(name)
	return h
}
