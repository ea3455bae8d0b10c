package iggy

import (
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/sys/buffer"
)

// spooling makes largePayload oversize, and gives the node a disk with so much headroom.
func spooling(t *testing.T, headroom uint64) (*memdisk.Disk, func(*rigOptions)) {
	buffer.SetOversize(len(largePayload) - 1)
	t.Cleanup(func() { buffer.SetOversize(0) })
	d := memdisk.New(memdisk.Options{})
	return d, func(o *rigOptions) {
		o.brokerOptions.Disk, o.brokerOptions.DiskHeadroom = d, func() uint64 { return headroom }
	}
}

func TestASpooledPollCommitsOnlyWhatIsRead(t *testing.T) {
	_, options := spooling(t, 1<<30)
	commitsOnlyWhatIsRead(t, options)
}

func TestEachTransportSendsAnOversizePoll(t *testing.T) {
	for name, headroom := range map[string]uint64{"from a file": 1 << 30, "on a full disk": 0} {
		t.Run(name, func(t *testing.T) {
			eachCarrier(t, func(t *testing.T, c carrier) {
				d, options := spooling(t, headroom)
				p := overCarrier(t, c, options).signedIn()
				p.makeTopic(1)
				p.sendTo(0, largePayload, "next")
				before, got := p.unread(), payloads(p.poll(committing))
				if before != 2 || !slices.Equal(got, []string{largePayload}) || p.unread() != 1 {
					t.Errorf("the poll has %d of %d messages, and leaves %d", len(got), before, p.unread())
				}
				if (d.Reads() > 0) != (headroom > 0) {
					t.Errorf("the disk was read %d times", d.Reads())
				}
			})
		})
	}
}

func TestASpooledPollTakesNoMemoryAndEndsOnlyIfUnread(t *testing.T) {
	for name, begin := range committingPolls {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				_, options := spooling(t, 1<<30)
				r := newRig(t, options)
				p := r.signedIn()
				p.makeTopic(1)
				p.sendTo(0, largePayload)
				stalled, slow := begin(r), begin(r)
				synctest.Wait()
				used := r.broker.Memory().Usage().Used
				if used > 0 {
					t.Errorf("the responses hold %d bytes of the budget", used)
				}
				for range 4 {
					time.Sleep(DefaultWriteTimeout * 2 / 3)
					_, err := io.CopyN(io.Discard, slow, 64<<10)
					if err != nil {
						t.Fatalf("a slow client loses its response: %v", err)
					}
				}
				n, _ := io.Copy(io.Discard, stalled)
				if n > 0 {
					t.Errorf("a client that has read nothing until its timeout gets %d bytes", n)
				}
				slow.Close()
			})
		})
	}
}
