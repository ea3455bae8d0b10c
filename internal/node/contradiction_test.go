package node

import (
	"fmt"
	"strings"
	"testing"

	"galgo/internal/testutil/testenv"
	"galgo/internal/vsr"
)

// No generation shows the revert, as below level 5 or in the second before a crash. The new log is shorter, or as long.
func TestWritesThatARevertHasLostAreReported(t *testing.T) {
	testenv.Long(t)
	for _, newSends := range []int{0, 2} {
		watch(t, 3, func(w *watched) {
			nodes := w.startAll()
			c := w.openShop()
			w.must(nil, w.send(c, orders, 1, 100))
			ignorant := w.halt(nodes[1])
			w.must(nil, w.send(c, orders, 1, 100))
			snapshot := nodes[2].disk.Clone()
			w.must(nil, w.send(c, orders, 2, 100))
			w.awaitOrders(c, 4)
			w.halt(nodes[2])
			knowing := w.halt(nodes[0])
			c.Close()
			w.must(nil, knowing.Remove(generationsFile))

			w.awaitReady(w.start(2, snapshot), w.start(1, ignorant))
			c = w.dialOnly(1)
			w.must(nil, w.send(c, orders, newSends, 100))
			w.start(0, knowing)
			w.until(func() error {
				if all, err := c.Admin().Problems(w.Context()); !strings.Contains(fmt.Sprint(all), vsr.ContradictionAdvice) {
					return fmt.Errorf("after %d new sends the problems are %v, %v", newSends, all, err)
				}
				return nil
			})
		})
	}
}
