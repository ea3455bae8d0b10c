package replica

import (
	"io"
	"testing"

	"galgo/internal/sys/buffer"
	"galgo/internal/vsr"
)

type failingReader struct{ err error }

func (r failingReader) ReadAt([]byte, int64) (int, error) { return 0, r.err }

func TestLackOfMemoryIsNoBadDisk(t *testing.T) {
	for cause, want := range map[error]int{buffer.ErrNoMemory: 0, io.ErrUnexpectedEOF: 2} {
		alarms := 0
		c := Transfer{host: new(Host), hooks: TransferHooks{Unreadable: func(Parts) { alarms++ }}}
		c.host.cfg.Note = func(string, ...any) { alarms++ }
		p := Parts{{Size: 1, Reader: failingReader{cause}}}
		_, err := Checksum(p.Open(nil), 1)
		c.readFailed(vsr.Offer{}, p, err)
		if alarms != want {
			t.Errorf("%v: %d warnings and scans, want %d", cause, alarms, want)
		}
	}
}
