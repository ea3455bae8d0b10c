package engine

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"galgo/internal/message/batch"
	"galgo/internal/shard"
	"galgo/internal/storage/disk/memdisk"
)

// A node that takes a checkpoint from a peer fetches only what is missing. Its own segments stay
// unread, and the scrub repairs them like any others.
func TestWhatIsHereIsNotFetched(t *testing.T) {
	const size, before, after = 64 << 10, 80, 4
	for name, harm := range map[string]func(d *memdisk.Disk, first string){
		"all of it is sound": func(*memdisk.Disk, string) {},
		"a record has rotted": func(d *memdisk.Disk, first string) {
			b := d.Bytes(first)
			b[len(b)/2] ^= 1
			d.Put(first, b)
		},
		"a sound record is another": func(d *memdisk.Disk, first string) {
			b := d.Bytes(first)
			other := batch.Batch(batchOf(strings.Repeat("y", size)))
			at := 8 * len(other)
			was := batch.Batch(b[at:])
			other.Stamp(was.PartitionID(), was.BaseOffset(), was.BaseTimestamp())
			copy(b[at:], other)
			d.Put(first, b)
		},
	} {
		t.Run(name, func(t *testing.T) {
			n := newSegmented(t)
			g := n.group
			var want []string
			send := func(count int) {
				for range count {
					want = append(want, strings.Repeat(string(rune('a'+len(want)%20)), size))
					n.send(g, want[len(want)-1])
				}
			}
			send(before)
			n.all(g, before)
			n.checkpoints()
			n.kill(2)
			first := fmt.Sprintf("groups/%020d/%020d.log", g, 0)
			harm(n.disks[2], first)
			send(after)
			n.checkpoints()
			n.start(2, false)
			n.all(g, before+after)
			if n.bytes < after*size || n.bytes > (after+1)*size {
				t.Errorf("%d KiB came from peers, want those of %d messages", n.bytes>>10, after)
			}
			n.until("the segment is like the others", func() bool {
				n.nodes[2].engine.Scrub(shard.ScrubStep{Elapsed: time.Second, Period: time.Second})
				return bytes.Equal(n.disks[2].Bytes(first), n.disks[0].Bytes(first))
			})
			if got := n.everything(2, g); !slices.Equal(got, want) {
				t.Errorf("node 2 has %d messages, not the %d that were sent", len(got), len(want))
			}
		})
	}
}
