package v1

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"time"

	"galgo"
	"galgo/internal/broker/fetch"
	"galgo/internal/message/payload"
	"galgo/internal/message/search"
	"galgo/internal/protocol/httpapi"
)

const (
	eventBytes = 256 << 10 // bytes read per step, and roughly per write
	// idPartitionsMax is the partition count up to which every message event has an id. An id takes
	// about ten bytes per partition.
	idPartitionsMax = 32
	// positionInterval is how often a client gets its position while its filter matches nothing.
	positionInterval = time.Second
)

// eventFeed is the common part of the feeds of server-sent events.
type eventFeed struct {
	httpapi.Feed
	notifier *notifier
	beat     int64 // heartbeat number of the last write; 0 before the first
}

func (f *eventFeed) serve(r *request, p *notifier, feeder httpapi.Feeder) error {
	f.notifier = p
	p.add(f)
	f.Serve(r.Request, "text/event-stream; charset=utf-8", feeder)
	return nil
}

var comment = []byte(":\n\n")

// send writes events. Without events it writes a keep-alive comment, if one is due.
func (f *eventFeed) send(r *httpapi.Request, events []byte) error {
	now := beat()
	if len(events) == 0 {
		if now == f.beat {
			return nil
		}
		events = comment
	}
	f.beat = now
	if _, err := r.Write(events); err != nil {
		return err
	}
	return r.Flush()
}

func (f *eventFeed) End(r *httpapi.Request, why *httpapi.Error) {
	f.notifier.remove(f)
	if why != nil {
		_ = f.send(r, event("end", why)) // the client may be gone
	}
}

func event(name string, data any) []byte {
	text, _ := json.Marshal(data) // strings and numbers always encode
	return fmt.Appendf(nil, "event: %s\ndata: %s\n\n", name, text)
}

// messageFeed follows the messages of a topic.
type messageFeed struct {
	eventFeed
	view
	reader *fetch.Reader
	wake   func()

	out        *encoder      // during a step
	moved      bool          // the reader has advanced since the last id was written
	positionAt time.Time     // when the last position event was written
	reported   search.Report // by the last search event
}

func followMessages(r *request) (err error) {
	f := &messageFeed{view: r.view()}
	f.wake = f.Wake
	reading := fetch.Reading{From: galgo.FromLast(), Search: f.filter != nil, Costly: f.filter.HasExpressions(), Bytes: eventBytes}
	f.reader, err = r.openReader(reading, cmp.Or(r.Header.Get("Last-Event-ID"), r.query.Get("cursor")))
	if err != nil {
		return err
	}
	return f.serve(r, &r.metadata, f)
}

func (f *messageFeed) Step(r *httpapi.Request) error {
	f.out = newEncoder()
	defer func() {
		f.out.done(r.Server.Broker)
		f.out = nil
		f.reader.Keep(0)
	}()
	if f.beat == 0 { // so that a client can resume before its first message, even if the first read fails
		f.writeGaps()
		f.writePosition()
		f.Wake()
		return f.send(r, f.out.Buf)
	}
	f.lookUpAs(r)
	defer f.forget()
	decoding := payload.WithBeforeWait(r.Context(), f.reader.EndTurn)
	visit := func(partition uint32, m *galgo.Message) bool { return f.visit(decoding, partition, m) }
	behind := f.reader.Remaining() > 0
	if err := tryReading(r, func() galgo.Code { return f.reader.Read(r.Context(), math.MaxInt32, visit) }); err != nil {
		return cmp.Or(r.Reauthenticate(), err)
	}
	if err := r.Reauthenticate(); err != nil { // after the read, which may have waited
		return err
	}
	f.writeGaps()
	caughtUp := f.reader.Remaining() == 0
	f.writeReport(caughtUp)
	if f.moved && (len(f.out.Buf) > 0 || behind && caughtUp || time.Since(f.positionAt) > positionInterval) {
		f.writePosition()
	}
	if caughtUp {
		f.reader.Watch(f.wake)
	} else {
		f.Wake()
	}
	f.reader.Keep(f.out.held())
	return f.send(r, f.out.Buf)
}

func (f *messageFeed) visit(ctx context.Context, partition uint32, m *galgo.Message) bool {
	f.writeGaps() // before any id that is past the gaps
	f.moved = true
	if !f.out.selects(ctx, &f.view, partition, m) {
		return f.out.mayGoOn()
	}
	if f.reader.Partitions() <= idPartitionsMax {
		f.writeID()
	}
	f.out.RawStr("data: ")
	f.out.message(ctx, m, &f.view)
	f.out.RawStr("\n\n")
	return len(f.out.Buf) < 2*eventBytes && f.out.mayGoOn()
}

func (f *messageFeed) writeID() {
	f.out.Buf = append(f.out.appendCursor(append(f.out.Buf, "id: "...), f.reader), '\n')
	f.moved = false
}

func (f *messageFeed) writePosition() {
	f.writeID()
	f.out.Number("event: position\ndata: {\"remaining\":", f.reader.EstimateRemaining().Messages)
	f.out.RawStr("}\n\n")
	f.positionAt = time.Now()
}

// writeReport tells of a missing path only when all stored messages were checked for it.
func (f *messageFeed) writeReport(caughtUp bool) {
	report := f.filter.Report()
	if report.Undecided > f.reported.Undecided || caughtUp && !slices.Equal(report.Missing, f.reported.Missing) {
		f.out.Raw(event("search", report))
		f.reported = report
	}
}

func (f *messageFeed) writeGaps() {
	for _, g := range f.reader.TakeGaps() {
		f.out.RawStr("event: gap\ndata: ")
		f.out.gap(g)
		f.out.RawStr("\n\n")
		f.moved = true
	}
}

func (f *messageFeed) End(r *httpapi.Request, why *httpapi.Error) {
	f.reader.Close()
	f.eventFeed.End(r, why)
}
