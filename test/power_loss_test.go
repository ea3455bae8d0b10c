//go:build linux

package test

import (
	"math/rand/v2"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/testutil/testenv"
)

// sizedPayload returns message n of a partition. Its size is anything up to that of a direct write, so the writes of the log
// begin and end anywhere in their blocks.
func sizedPayload(partition uint32, n uint64) []byte {
	source := rand.NewChaCha8([32]byte{byte(partition), byte(n), byte(n >> 8), byte(n >> 16)})
	r := rand.New(source)
	payload := make([]byte, 1+r.IntN([]int{100, 100, 100, 5000, 5000, 5000, 60_000, 400_000}[r.IntN(8)]))
	source.Read(payload)
	return payload
}

// The power fails under load, while the log is written past the page cache and the segments through it. The filesystems that
// cannot be made to lose their cache only lose the process. Every acknowledged message is there afterwards, once and in order.
func TestPowerLossOnFilesystems(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	onEachFilesystem(t, func(t *testing.T, f *filesystem) {
		const partitions, losses, between = 6, 8, 150
		s := newServer(t, "GALGO_WAL_FILE_SIZE=1 MiB", "GALGO_WAL_LIMIT=4 MiB")
		s.dir = filepath.Join(f.dir, "data")
		s.start()
		patient := client.WithRetryBudget(5 * time.Minute)
		c := s.dial(patient)
		createTopic(t, c, partitions)
		l := newLoad(t, s)
		var acknowledged [partitions]atomic.Uint64
		for p := range uint32(partitions) {
			sender := s.dial(patient)
			l.wg.Go(func() {
				for n := &acknowledged[p]; !l.stopped(); l.total.Add(1) {
					_, err := sender.SendMessages(t.Context(), loadStream, loadTopic, galgo.ToPartition(p), []galgo.Message{{Payload: sizedPayload(p, n.Load())}})
					if err != nil {
						t.Errorf("partition %d, message %d: %v", p, n.Load(), err)
						return
					}
					n.Add(1)
				}
			})
		}
		for range losses {
			l.awaitMore(between)
			s.losePower(f)
			s.start()
		}
		l.end()
		s.losePower(f)
		s.start()
		for p := range uint32(partitions) {
			var found uint64
			readAll(t.Context(), t, c, loadStream, loadTopic, p, func(offset uint64, payload string) {
				if found++; payload != string(sizedPayload(p, offset)) {
					t.Fatalf("partition %d, offset %d holds another message than was sent", p, offset)
				}
			})
			if found != acknowledged[p].Load() {
				t.Errorf("partition %d has %d of %d messages", p, found, acknowledged[p].Load())
			}
		}
		s.stop()
		if out, status := run(t, nil, "verify", s.dir); status != 0 {
			t.Errorf("verify ends with %d:\n%s", status, out)
		}
	})
}

func (s *server) losePower(f *filesystem) {
	if f.kind == "tmpfs" || f.kind == "btrfs" {
		s.kill()
		return
	}
	f.cutPower()
	s.kill()
	f.restorePower()
}
