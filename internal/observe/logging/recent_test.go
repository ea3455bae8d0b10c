package logging

import (
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"
)

func TestRecentKeepsAnHourWithoutSecrets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r Recent
		log := r.Beside(slog.New(slog.DiscardHandler))
		want := func(want string) {
			t.Helper()
			got := ""
			for _, w := range r.Warnings() {
				got += fmt.Sprintf("%d %s [%s];", w.Count, w.Message, w.Details)
			}
			if got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}
		log.Info("no warning")
		log.With("password", "hunter2").Error("rare", slog.Group("g", "token", "hunter2"))
		for range 2 {
			for i := range 500 {
				log.Warn("flood", "i", i)
			}
			time.Sleep(25 * time.Minute)
		}
		want("1000 flood [i=499];1 rare [password=****** g.token=******];")
		time.Sleep(11 * time.Minute)
		want("500 flood [i=499];")
		for i := range 2 * recentMax {
			log.Warn(fmt.Sprint(i))
		}
		if got := len(r.Warnings()); got != recentMax {
			t.Errorf("%d are kept, want %d", got, recentMax)
		}
	})
}
