package v1

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"strings"
	"time"

	"galgo"
	"galgo/internal/broker/fetch"
	"galgo/internal/message/payload"
	"galgo/internal/protocol/httpapi"
)

const (
	messagesDefault = 100
	messagesMax     = 10_000 // in a request, and in a response
	waitMax         = time.Minute
	readBytes       = 2 << 20 // per round of reading
	// A page starts no further round after readTime, or once it is longer than carriedMax, because
	// the memory budget does not count the page while it waits for the next round.
	readTime   = 500 * time.Millisecond
	carriedMax = 64 << 10
)

func (r *request) wait() time.Duration {
	text, given := r.value("wait")
	if !given {
		return 0
	}
	d, err := parseDuration(text)
	if err != nil || d > waitMax {
		r.refuse("wait", "wait is %q, want a time such as 500ms or 30s, at most %gs", text, waitMax.Seconds())
	}
	return d
}

// openReader opens a reader from the request's parameters. It reports any earlier parameter error,
// so a route calls it after it has read its other parameters.
func (r *request) openReader(reading fetch.Reading, cursor string) (reader *fetch.Reader, _ error) {
	_, byOffset := r.value("offset")
	from := r.start("from", optional(r.value("from")), optional(r.number("offset", 0, 0, math.MaxInt64), byOffset), optional(r.value("time")))
	reading.Stream, reading.Topic, reading.Partition, reading.From = r.path.Stream, r.path.Topic, r.partition(), cmp.Or(from, reading.From)
	reading.Clock = r.clock(optional(r.value("clock")))
	reading.Marks, reading.Created = parseCursor(cursor)
	if reading.Marks == nil && cursor != "" {
		r.refuse("cursor", "the cursor does not come from a read or an event, or it is truncated")
	}
	if r.paramErr != nil {
		return nil, r.paramErr
	}
	err := tryReading(r.Request, func() (code galgo.Code) {
		reader, code = r.readers.Open(r.Context(), r.Conn.Fetcher(), r.Session.Actor, reading)
		return code
	})
	return reader, err
}

func tryReading(r *httpapi.Request, call func() galgo.Code) error {
	code := r.Try(call)
	switch code {
	case galgo.CodeInvalidOffset:
		return httpapi.Invalid("cursor", "the cursor does not belong to topic %q", r.PathValue("topic")).Advise("begin without a cursor")
	case galgo.CodeTooManyPartitions:
		return httpapi.Invalid("partition", "topic %q has more than %d partitions", r.PathValue("topic"), fetch.ReaderPartitionsMax).Advise("read one partition at a time")
	}
	return r.Refusal(code)
}

// messagePage is the response to a read while it is being built.
type messagePage struct {
	*encoder
	view
	reader    *fetch.Reader
	limit     int
	separator string
	scanned   uint64
	gaps      []fetch.Gap
}

func readMessages(r *request) (err error) {
	p := messagePage{encoder: newEncoder(), view: r.view(), limit: int(r.number("limit", messagesDefault, 1, messagesMax))}
	defer p.done(r.Server.Broker)
	reading, wait := fetch.Reading{From: galgo.FromFirst(), Search: p.filter != nil, Costly: p.filter.HasExpressions(), Bytes: readBytes}, r.wait()
	if r.query.Get("order") == "newest" {
		reading.From, reading.Backward = galgo.FromLast(), true
		if wait > 0 {
			r.refuse("wait", "order=newest reads into the past, where nothing arrives; wait with from=end")
		}
	}
	if until, given := r.value("until"); given {
		if reading.Until = galgo.FromTimestamp(r.time("until", until)); reading.Backward || wait > 0 {
			r.refuse("until", "until goes with neither wait nor order=newest, whose latest time is the parameter time")
		}
	}
	p.reader, err = r.openReader(reading, r.query.Get("cursor"))
	if err != nil {
		return err
	}
	defer p.reader.Close()
	if format := r.query.Get("format"); format == "ndjson" || format == "" && strings.Contains(r.Header.Get("Accept"), ndjsonType) {
		return p.respondLines(r, wait)
	}
	return p.respondJSON(r, wait)
}

func (p *messagePage) respondLines(r *request, wait time.Duration) error {
	p.separator = "\n"
	if err := p.await(r, wait); err != nil {
		return err
	}
	h := r.Writer().Header()
	h.Set("Galgo-Cursor", string(p.appendCursor(nil, p.reader)))
	h.Set("Galgo-Remaining", fmt.Sprint(p.reader.CountRemaining(r.Context()).Messages))
	h.Set("Galgo-Gaps", fmt.Sprint(len(p.gaps)))
	if report := reportOf(p.filter); report != nil {
		h.Set("Galgo-Search", url.PathEscape(string(report)))
	}
	h.Add("Access-Control-Expose-Headers", "Galgo-Cursor, Galgo-Remaining, Galgo-Gaps, Galgo-Search")
	return r.Bytes(http.StatusOK, ndjsonType, p.Buf)
}

func (p *messagePage) respondJSON(r *request, wait time.Duration) error {
	start := p.appendCursor(nil, p.reader)
	p.separator = ","
	p.RawStr(`{"messages":[`)
	if err := p.await(r, wait); err != nil {
		return err
	}
	p.EndArray()
	p.RawStr(`,"gaps":[`)
	for _, g := range p.gaps {
		p.gap(g)
		p.Comma()
	}
	p.EndArray()
	if report := reportOf(p.filter); report != nil {
		p.RawStr(`,"search":`)
		p.Raw(report)
	}
	if p.undecoded > 0 {
		p.Number(`,"undecoded":`, p.undecoded)
	}
	remaining := p.reader.CountRemaining(r.Context())
	if remaining.AtMost {
		p.RawStr(`,"remaining_at_most":true`)
	}
	p.Buf = fmt.Appendf(p.Buf, `,"cursor":"%s","start_cursor":"%s","scanned":%d,"remaining":%d}`+"\n", p.appendCursor(nil, p.reader), start, p.scanned, remaining.Messages)
	return r.Bytes(http.StatusOK, jsonType, p.Buf)
}

// await fills the page. If there is nothing to return, it waits for messages, at most for the duration wait.
func (p *messagePage) await(r *request, wait time.Duration) error {
	if wait == 0 {
		return p.fill(r)
	}
	waiting, cancel := context.WithTimeout(r.Server.Stopping(), wait)
	defer cancel()
	woken := make(wakeChan, 1)
	r.metadata.add(woken)
	defer r.metadata.remove(woken)
	for {
		if err := p.fill(r); err != nil || p.count > 0 || len(p.gaps) > 0 || p.reader.Remaining() > 0 {
			return err
		}
		p.shrink() // so that a waiting reader holds no large buffers
		p.reader.Keep(0)
		p.reader.Watch(woken.Wake)
		select {
		case <-woken:
		case <-waiting.Done():
			return nil
		case <-r.Context().Done():
			return nil
		}
		if err := r.Reauthenticate(); err != nil {
			return err
		}
	}
}

func (p *messagePage) fill(r *request) error {
	decoding := payload.WithBeforeWait(r.Context(), p.reader.EndTurn)
	visit := func(partition uint32, m *galgo.Message) bool { return p.visit(decoding, partition, m) }
	for begun := time.Now(); ; {
		err := tryReading(r.Request, func() galgo.Code {
			if p.filter != nil {
				return p.reader.Read(r.Context(), math.MaxInt32, visit)
			}
			return p.reader.Read(r.Context(), uint32(p.limit-p.count), visit)
		})
		p.reader.Keep(p.held())
		p.gaps = append(p.gaps, p.reader.TakeGaps()...)
		if err != nil || p.count == p.limit || p.reader.Remaining() == 0 || len(p.Buf) > carriedMax || p.scanned > 0 && time.Since(begun) > readTime {
			return err
		}
		if p.scanned > 0 && r.Conn.Fetcher().IsThrottled(r.Session.Actor) { // A refusal of the next round would discard what the quota has paid for.
			return nil
		}
	}
}

func (p *messagePage) visit(ctx context.Context, partition uint32, m *galgo.Message) bool {
	p.scanned++
	if p.selects(ctx, &p.view, partition, m) {
		p.message(ctx, m, &p.view)
		p.RawStr(p.separator)
	}
	return p.count < p.limit && p.mayGoOn()
}

func getMessage(r *request) error {
	v := r.view()
	return r.respondWithMessage(jsonType, func(e *encoder, partition uint32, m *galgo.Message) {
		e.selects(r.Context(), &v, partition, m)
		e.message(r.Context(), m, &v)
		e.RawStr("\n")
	})
}

func getPayload(r *request) error {
	return r.respondWithMessage("application/octet-stream", func(e *encoder, partition uint32, m *galgo.Message) {
		// If a browser rendered a payload as a page, its scripts would run with the console's
		// privileges.
		h := r.Writer().Header()
		h.Set("Content-Disposition", fmt.Sprintf(`attachment; filename="message-%d-%d.bin"`, partition, m.Offset))
		h.Set("Content-Security-Policy", "sandbox; default-src 'none'")
		e.Buf, e.count, e.bytes = append(e.Buf, m.Payload...), 1, len(m.Payload)
	})
}

// respondWithMessage responds with the message in the path, as encoded by write.
// It also finds a job that only its queue keeps.
func (r *request) respondWithMessage(contentType string, write func(*encoder, uint32, *galgo.Message)) (err error) {
	r.Conn.Fetcher().WithRemains(func() { err = r.readOneMessage(contentType, write) })
	return err
}

func (r *request) readOneMessage(contentType string, write func(*encoder, uint32, *galgo.Message)) error {
	reader, err := r.openReader(fetch.Reading{Bytes: eventBytes}, "")
	if err != nil {
		return err
	}
	defer reader.Close()
	e, gone, offset := newEncoder(), false, r.number("offset", 0, 0, math.MaxInt64)
	defer e.done(r.Server.Broker)
	visit := func(partition uint32, m *galgo.Message) bool {
		gone = len(reader.TakeGaps()) > 0 || m.Offset != offset
		if !gone {
			write(e, partition, m)
		}
		return false
	}
	for e.count == 0 {
		if gone || reader.Remaining() == 0 {
			no := httpapi.Refuse(http.StatusNotFound, "partition %s of topic %q has no message at offset %s", r.PathValue("partition"), r.path.Topic, r.PathValue("offset"))
			no.CodeName, no.Field = "message_not_found", "offset"
			return no.Advise("GET of the topic shows which offsets it has; retention, compaction or a purge may have removed this one")
		}
		if err := tryReading(r.Request, func() galgo.Code { return reader.Read(r.Context(), 1, visit) }); err != nil {
			return err
		}
	}
	reader.Keep(e.held())
	return r.Bytes(http.StatusOK, contentType, e.Buf)
}
