package broker

import (
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"galgo/internal/sys/clock"
)

func TestRepeatedWarningsDisplaceNoOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, written := warningLog{clock: clock.System{}}, map[string]int{}
		warn := func(host string, connection int) {
			if ok, _ := w.admit(repeatKey("refused", []slog.Attr{slog.Int("connection", connection), slog.String("address", fmt.Sprint(host, ":", connection))})); ok {
				written[host]++
			}
		}
		for i := range 12_000 { // two minutes
			if warn("192.0.2.1", i); i%3000 == 99 {
				warn("192.0.2.2", i)
			}
			time.Sleep(10 * time.Millisecond)
		}
		if written["192.0.2.1"] != 2*repeatsPerMinute || written["192.0.2.2"] != 4 {
			t.Error(written)
		}
	})
}
