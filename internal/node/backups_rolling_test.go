package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"galgo/client"
	"galgo/internal/backup/archive"
	"galgo/internal/storage/objstore/dirstore"
	"galgo/internal/storage/objstore/memstore"
	"galgo/internal/sys/clock"
)

// startIndexCodec makes zstd create its channels, which the whole process shares, and which must not belong to virtual time.
func startIndexCodec(t *testing.T) {
	store := memstore.New(clock.System{}, nil)
	created := archive.Create(t.Context(), store, 1, nil, nil)
	series, opened := archive.Open(t.Context(), store, 1, nil)
	written := series.WriteIndex(t.Context(), archive.Object{Number: 1}, &archive.Index{Time: 1, State: make([]byte, 4096)})
	_, read := series.ReadIndex(t.Context(), archive.Object{Number: 1})
	if err := errors.Join(created, opened, written, read); err != nil {
		t.Fatal(err)
	}
}

func TestBackupsAreTurnedOnWithoutAnOutage(t *testing.T) {
	startIndexCodec(t)
	store := t.TempDir()
	watch(t, 3, func(w *watched) {
		nodes := w.startAll()
		dial := func() *client.Client {
			c, err := client.Dial(w.Context(), "n0:8090", client.WithAddresses("n1:8090", "n2:8090"), client.WithPassword("root", rootPassword),
				client.WithDialer(func(ctx context.Context, address string) (net.Conn, error) {
					return w.network.Host("client").Dial(ctx, "tcp", address)
				}))
			w.must(c, err)
			w.Cleanup(func() { c.Close() })
			return c
		}
		w.openShop().Close()
		c, producer := dial(), dial()
		w.awaitProblems(c, "")
		var sent atomic.Uint64
		var load sync.WaitGroup
		loading, stop := context.WithCancel(w.Context())
		defer load.Wait()
		defer stop()
		load.Go(func() {
			for clock.Sleep(loading, clock.System{}, 50*time.Millisecond) {
				began := time.Now()
				if err := w.send(producer, orders, 1, 10); err != nil || time.Since(began) > time.Second {
					w.Errorf("a send takes %v: %v", time.Since(began), err)
				}
				sent.Add(1)
			}
		})

		hasStore := map[string]bool{}
		// backUp returns false if the status says that no backup can be made. Otherwise one must have all acknowledged messages.
		backUp := func() bool {
			s, err := c.Admin().Backups(w.Context())
			w.must(s, err)
			acknowledged := sent.Load()
			number, err := c.Admin().RequestBackup(w.Context())
			if on := hasStore[s.Node]; on != (s.Unavailable == "") || on != (err == nil) {
				w.Fatalf("with a store on %v the status is %+v, and a request gets %v", hasStore, s, err)
			} else if !on {
				w.wantText(s.Unavailable, "not set on the node "+s.Node)
				return false
			}
			w.until(func() error {
				all, _, err := archive.List(w.Context(), clock.System{}, dirstore.New(store))
				if n := len(all) - 1; n < 0 || all[n].ID.Number < number || all[n].Partial > 0 || all[n].Messages < acknowledged || all[n].Messages > sent.Load()+1 {
					return fmt.Errorf("the store has %+v, %v; want backup %d with %d messages", all, err, number, acknowledged)
				}
				return nil
			})
			return true
		}
		w.options.Config.Store.URL = store
		for _, i := range []int{1, 0, 2} { // The primary is neither the first nor the last.
			d := w.halt(nodes[i])
			w.until(func() error {
				if all, err := c.Admin().Problems(w.Context()); !strings.Contains(fmt.Sprint(all), hostOf(i)) {
					return fmt.Errorf("node %d is down, and the problems are %v, %v", i, all, err)
				}
				return nil
			})
			nodes[i], hasStore[hostOf(i)] = w.start(i, d), true
			w.awaitReady(nodes...)
			w.awaitProblems(c, "")
			if !backUp() && len(hasStore) == len(nodes) {
				w.Error("all nodes have a store, and there is no backup")
			}
		}
	})
}
