package logging

import (
	"log/slog"
	"strings"

	"galgo/internal/config"
)

// hidden replaces a secret that is not empty.
const hidden = "******"

// replace formats attributes for output. It converts times to UTC, so that the logs of several
// nodes can be compared, names the trace level, and hides secrets. Values must be resolved already.
func replace(_ []string, a slog.Attr) slog.Attr {
	switch {
	case isSecret(a):
		a.Value = slog.StringValue(hidden)
	case a.Value.Kind() == slog.KindTime:
		a.Value = slog.TimeValue(a.Value.Time().UTC())
	case a.Value.Kind() == slog.KindAny && a.Value.Any() == config.LevelTrace:
		a.Value = slog.StringValue("TRACE")
	}
	return a
}

// isSecret reports whether an attribute must be hidden. It is only a safety net: no code should log
// a secret. An empty value is not hidden, because it helps to know that a secret is empty.
func isSecret(a slog.Attr) bool {
	switch a.Value.Kind() {
	case slog.KindAny:
		return holdsSecrets(a.Value.Any()) || namesSecret(a.Key)
	case slog.KindString:
		return a.Value.String() != "" && namesSecret(a.Key)
	}
	return false // A number, a time or a boolean can describe secrets, but is not a secret itself.
}

func holdsSecrets(value any) bool {
	switch value.(type) {
	case config.Config, *config.Config, config.Root, *config.Root:
		return true
	}
	return false
}

func namesSecret(key string) bool {
	key = strings.ToLower(key)
	return strings.Contains(key, "password") || strings.Contains(key, "secret") || strings.HasSuffix(key, "token")
}
