package logging

import (
	"log/slog"
	"strings"

	"galgo/internal/config"
)

// hidden stands for a secret that is set.
const hidden = "******"

// replace gives attributes the form in which they are written. Times are in UTC, so that the logs
// of several nodes can be compared. Levels have galgo's names, and secrets are hidden. Values are
// resolved before it is called.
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

// isSecret is the last line of defence, as nothing should log a secret at all. An empty value is
// not hidden: that it is empty is worth knowing.
func isSecret(a slog.Attr) bool {
	switch a.Value.Kind() {
	case slog.KindAny:
		return holdsSecrets(a.Value.Any()) || namesSecret(a.Key)
	case slog.KindString:
		return a.Value.String() != "" && namesSecret(a.Key)
	}
	return false // a number, a time or a switch counts or bounds secrets, and is none itself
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
