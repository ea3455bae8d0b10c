package engine

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/vsr"
)

// retain begins a pass of retention, with a clock that is right.
func (w *world) retain() { w.engine.Retain(Pass{Now: w.now, Uptime: w.Now}) }

const (
	minute = uint64(time.Minute / time.Microsecond)
	year   = 365 * 24 * 60 * minute
)

// tenMinutes makes the topic s/r, whose messages expire after ten minutes.
func tenMinutes(t *testing.T) []byte {
	options, err := codec.NewOptions(expiry(10 * minute))
	if err != nil {
		t.Fatal(err)
	}
	return schema.CreateTopicRequest{Stream: galgo.NamedID("s"), Partitions: 1, Name: "r", Options: options}.Append(nil)
}

// expiring is a node with that topic. It believes its wall clock, which a test may set.
type expiring struct {
	*world
	files      *memdisk.Disk
	id, uptime uint64
}

func newExpiring(t *testing.T) *expiring {
	d := healthy()
	g := openGrouped(t, d, 1)
	g.must(0, schema.OperationCreateTopic, tenMinutes(t))
	g.now += 2 * year
	return &expiring{world: g.world, files: d, id: g.group("s", "r", 0)}
}

// minutes lets them pass, each with a pass of retention at its end.
func (e *expiring) minutes(n int) {
	for range n {
		e.now, e.uptime = e.now+minute, e.uptime+minute
		e.engine.Retain(Pass{Now: e.now, Uptime: func() uint64 { return e.uptime }})
		e.settle()
	}
}

func (e *expiring) sendAt(offset uint64) {
	e.t.Helper()
	if r, ok := e.send(e.id, galgo.ClientID{}, 0, "m"); !ok || r.Code != galgo.CodeOK || r.Base != offset {
		e.t.Fatalf("send: %+v, want offset %d", r, offset)
	}
}

func (e *expiring) restart() {
	e.t.Helper()
	e.files = e.files.PowerLoss(nil)
	w, err := open(e.t, e.files, worldConfig(), e.now, e.now)
	if err != nil {
		e.t.Fatal(err)
	}
	e.world, e.uptime = w, 0
}

func (e *expiring) want(least, most uint64) {
	e.t.Helper()
	if f, _ := e.engine.Stats(e.id); f.Messages < least || f.Messages > most {
		e.t.Fatalf("%d messages after %d minutes, want %d to %d", f.Messages, e.uptime/minute, least, most)
	}
}

// While the metadata is disputed, or does not name a partition yet, a pass applies no limit to it. The messages that
// such a pass sees first must still live for their whole expiry.
func TestPassWithoutLimitsDoesNotAgeMessages(t *testing.T) {
	e := newExpiring(t)
	e.minutes(60)
	e.sendAt(0)
	pass := Pass{Now: e.now, Uptime: func() uint64 { return e.uptime }}
	const unknown = 1 << 40
	e.engine.dataLoops[0].Post(func() {
		e.engine.data[0].Retain(func(vsr.GroupID) partition.Retention { return e.engine.retentionOf(unknown, &pass) })
	})
	e.settle()
	e.minutes(9)
	e.want(1, 1)
	e.minutes(2)
	e.want(0, 0)
}

func TestQuietTopicExpires(t *testing.T) {
	e := newExpiring(t)
	for offset := range uint64(3) {
		e.sendAt(offset)
		e.run(func(done func()) { e.driver(1).Checkpoint(func(error) { done() }) })
		e.minutes(10)
		e.want(1, 1)
		e.minutes(1)
		e.want(0, 0)
		e.idle(5 * time.Second)
		if names := e.files.Names(); slices.ContainsFunc(names, func(n string) bool { return strings.HasSuffix(n, ".log") }) {
			t.Fatalf("a segment is left: %v", names)
		}
		e.restart()
	}
}

func TestTricklingTopicExpires(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		e := newExpiring(t)
		for offset := range uint64(50) {
			e.sendAt(offset)
			e.minutes(1)
			e.want(min(offset+1, 9), 24)
			if restarts && offset%4 == 3 {
				e.restart()
			}
		}
	}
}

func TestExpiryCountsTheTimeThatANodeWasDown(t *testing.T) {
	e := newExpiring(t)
	e.sendAt(0)
	e.now += 8 * minute
	e.restart()
	e.minutes(1)
	e.want(1, 1)
	e.minutes(1)
	e.want(0, 0)
}

func TestUnreadMessagesOfAQuietTopicStay(t *testing.T) {
	e := newExpiring(t)
	e.sendAt(0)
	e.storeOffset(e.id, 1, 0)
	for offset := range uint64(4) {
		e.sendAt(offset + 1)
		e.minutes(12)
	}
	if f, _ := e.engine.Stats(e.id); f.Messages != 5 || f.Segments != 2 {
		t.Fatalf("%d messages in %d segments, want 5 in 2", f.Messages, f.Segments)
	}
	e.storeOffset(e.id, 1, 4)
	e.minutes(1)
	e.want(0, 0)
}

func TestExpiryIgnoresTheWallClock(t *testing.T) {
	for name, clock := range map[string]struct{ atSend, later uint64 }{
		"jumps ahead": {2 * year, 3 * year}, "jumps back": {2 * year, year}, "was in 1970": {0, 2 * year},
	} {
		t.Run(name, func(t *testing.T) {
			e := newExpiring(t)
			e.now = clock.atSend
			e.sendAt(0)
			e.now = clock.later
			e.minutes(10)
			e.want(1, 1)
			e.minutes(1)
			e.want(0, 0)
		})
	}
}

// Backups count too: the next primary does not begin again.
func TestExpiryOutlivesThePrimary(t *testing.T) {
	for down := range 3 {
		c := newCluster(t, 3, worldConfig())
		admin, group := c.begin()
		c.call(admin, schema.OperationCreateTopic, tenMinutes(t))
		g := group("r", 0)
		c.send(g, "old")
		c.all(g, 1)
		pass := func(uptime uint64) {
			for _, w := range c.nodes {
				if w != nil {
					w.engine.Retain(Pass{Uptime: func() uint64 { return uptime }})
				}
			}
			c.round()
		}
		pass(0)
		c.kill(down)
		c.until(fmt.Sprintf("it expires without node %d", down), func() bool {
			pass(10 * minute)
			f, _ := c.nodes[(down+1)%3].engine.Stats(g)
			return f.Messages == 0
		})
		c.start(down, false)
		c.all(g, 0)
	}
}
