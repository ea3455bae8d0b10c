package node

import (
	"net/http"
	"sync"
	"testing"
	"time"

	"galgo/internal/shard"
)

func TestOneUserGetsHalfOfTheScrapes(t *testing.T) {
	watch(t, 1, func(w *watched) {
		const url, half = "n0:3000/metrics", 4
		p := w.start(0, empty())
		p.serves(w.T)
		c, err := w.dial("root", rootPassword)
		w.must(c, err)
		greedy, other := w.token(c), w.token(w.addWatcher(c))
		p.node.metrics.WatchShard("slow", func() (shard.Stats, bool) {
			time.Sleep(time.Second)
			return shard.Stats{}, true
		})
		var scrapes sync.WaitGroup
		defer scrapes.Wait()
		for range half {
			scrapes.Go(func() { w.get(url, greedy, http.StatusOK) })
		}
		time.Sleep(time.Second / 2)
		w.wantText(w.get(url, greedy, http.StatusServiceUnavailable), "too many concurrent scrapes")
		w.get(url, other, http.StatusOK)
		scrapes.Wait()
		w.get(url, greedy, http.StatusOK)
	})
}
