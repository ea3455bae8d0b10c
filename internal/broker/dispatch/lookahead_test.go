package dispatch

import (
	"testing"
	"time"

	"galgo/internal/metadata"
	"galgo/internal/metadata/queues"
	"galgo/internal/partition"
	"galgo/internal/partition/queue"
	"galgo/internal/sys/clock"
)

func TestANeglectedQueueIsNotScannedAhead(t *testing.T) {
	d := dispatcher{service: New(Config{Clock: clock.System{}}), source: Source{Queue: &queues.Queue{}, Partition: new(metadata.Partition)}}
	ago := func(d time.Duration) uint64 { return uint64(time.Now().Add(-d).UnixMilli()) }
	warns := func(leads bool) bool {
		return d.becomesNeglected(&d.status, func(*metadata.Partition) bool { return leads })
	}
	for since, want := range map[uint64]uint64{queue.End: 9, ago(neglectedAfter - time.Hour): 9, ago(neglectedAfter + time.Hour): 0} {
		d.status = queue.Status{Epoch: 1, ReadySince: since}
		if got := d.lookahead(&partition.Snapshot{EndOffset: 9}); got != want {
			t.Errorf("ready since %d: it scans %d messages, want %d", since, got, want)
		}
		if d.neglected = false; warns(false) || warns(true) != (since != queue.End) || warns(false) || warns(true) {
			t.Errorf("ready since %d: want one warning in the last day or later, and otherwise none", since)
		}
		if d.status.UsedAt = 1000 * ago(time.Hour); d.lookahead(&partition.Snapshot{EndOffset: 9}) == 0 {
			t.Errorf("ready since %d: it scans nothing although it has workers", since)
		}
	}
}

func TestOrderedBacklogsLeaveHalfOfTheMemory(t *testing.T) {
	const limit = 1 << 20
	ordered := &queues.Queue{Own: queues.Settings{Ordered: true}}
	d := dispatcher{service: New(Config{Clock: clock.System{}, ShardBytesMax: limit}), source: Source{Queue: ordered, Partition: new(metadata.Partition)}}
	d.status = queue.Status{Epoch: 1, ReadySince: queue.End}
	for used, want := range map[uint64]uint64{limit/2 - 1: lookaheadOrdered, limit / 2: lookaheadTight} {
		stats := &partition.Snapshot{EndOffset: 1 << 20}
		stats.Shard.QueueBytes = used
		if got := d.lookahead(stats); got != want {
			t.Errorf("at %d bytes it scans %d messages, want %d", used, got, want)
		}
	}
}
