package broker_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"galgo"
	"galgo/internal/broker"
)

// filed is a rig with a partition of large messages that are only in their files.
type filed struct {
	*rig
	session *broker.Session
}

func largeMessage(offset uint64) string { return fmt.Sprint(offset, strings.Repeat(".", 200<<10)) }

func newFiled(t *testing.T) filed {
	r := newRig(t)
	r.makeTopic(1)
	s := r.signedIn(r.conn, galgo.ClientID{1})
	for offset := range uint64(8) {
		r.send(s, galgo.ToPartition(0), 0, largeMessage(offset))
	}
	r.node.WriteSegments(t)
	return filed{r, s}
}

// poll gets the message at an offset. It returns how much of the budget is taken when nothing goes on any more.
func (f filed) poll(offset uint64) (held int64) {
	f.t.Helper()
	p := first(0, 1)
	p.Strategy = galgo.FromOffset(offset)
	f.conn.Begin()
	m, code := f.conn.Consumer().Poll(f.t.Context(), f.session.Caller(1), p)
	if code != galgo.CodeOK || !slices.Equal(payloads(f.t.(*testing.T), m), []string{largeMessage(offset)}) {
		f.t.Fatalf("poll of offset %d: other messages, or %v", offset, code)
	}
	m.Release()
	return f.held()
}

func (f filed) held() int64 {
	synctest.Wait()
	_, budget := f.broker.Usage()
	return budget.Used
}

func TestPollsInOrderAreReadAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFiled(t)
		for _, step := range []struct {
			offset uint64
			ahead  bool
		}{{0, false}, {1, true}, {2, true}, {5, false}, {6, true}, {7, false}, {1, false}} {
			if held := f.poll(step.offset); held > 0 != step.ahead {
				t.Errorf("behind offset %d, %d bytes are held", step.offset, held)
			}
		}
	})
}

func TestWhatIsReadAheadIsGivenUp(t *testing.T) {
	for name, cause := range map[string]func(filed){
		"no poll comes":        func(filed) { time.Sleep(2 * time.Second) },
		"the connection ends":  func(f filed) { f.conn.Disconnect() },
		"the budget is needed": func(f filed) { all, _ := f.conn.Acquire(f.t.Context(), 1<<40); f.conn.Release(all) },
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFiled(t)
			f.poll(0)
			held, start := f.poll(1), time.Now()
			cause(f)
			if took := time.Since(start); held == 0 || f.held() != 0 || took > 0 != (name == "no poll comes") {
				t.Errorf("%s: %d bytes were held, and %d are after %v", name, held, f.held(), took)
			}
			f.poll(2)
			f.conn.Disconnect()
		})
	}
}

// The last poll needs no read of its own either.
func TestReadingAheadEndsWhenMemoryIsShort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFiled(t)
		f.poll(0)
		f.poll(1)
		reads := f.node.DiskReads()
		other, _ := f.connect()
		taken, _ := other.Acquire(t.Context(), broker.DefaultByteBudget/2)
		if held := f.poll(2); held != taken || f.node.DiskReads() != reads {
			t.Errorf("%d bytes are held beside those of the other connection, after %d more reads", held-taken, f.node.DiskReads()-reads)
		}
	})
}

func TestFewConnectionsAreReadAheadAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFiled(t)
		for n := range readAheadMax + 1 {
			f.conn, _ = f.connect()
			defer f.conn.Disconnect()
			if before, after := f.poll(0), f.poll(1); after > before != (n < readAheadMax) {
				t.Errorf("connection %d of %d: %d more bytes are held", n+1, readAheadMax, after-before)
			}
		}
	})
}
