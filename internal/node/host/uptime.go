package host

import (
	"os"
	"strings"
	"time"
)

// Uptime returns the time since the machine has started, or 0 if the system does not tell.
func Uptime() time.Duration {
	text, _ := os.ReadFile("/proc/uptime")
	seconds, _, _ := strings.Cut(string(text), " ")
	uptime, _ := time.ParseDuration(seconds + "s")
	return uptime
}
