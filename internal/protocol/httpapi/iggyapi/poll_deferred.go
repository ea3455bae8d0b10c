package iggyapi

import (
	"context"
	"net/http"
	"strconv"
	"time"

	"galgo/internal/protocol/httpapi"
	"galgo/internal/protocol/iggy/wire"
)

// deferredPoll is the poll that waits for messages.
func deferredPoll(r *httpapi.Request) error {
	p := paramsOf(r)
	if r.ContentLength != 0 {
		p.body(&struct{}{}) // Until the body is read, net/http does not notice that the client has left.
	}
	f := p.fetch()
	f.Bytes = int(p.queryNumber("max_bytes", "1048576"))
	f.MinCount = p.queryNumber("min_count", "1")
	f.Wait = p.microseconds("wait_us", 0, wire.WaitMax)
	f.Commit = p.autoCommit(r.Method == http.MethodPost)
	timeout := p.microseconds("request_timeout_us", wire.TimeLeftMax, wire.TimeLeftMax)
	switch {
	case f.MinCount < 1 || f.MinCount > f.Count:
		p.fail(httpapi.Invalid("min_count", "min_count is %d, want 1 to count, which is %d", f.MinCount, f.Count))
	case f.Bytes < wire.DeferredBytesMin:
		p.fail(httpapi.Invalid("max_bytes", "max_bytes is %d, want at least %d", f.Bytes, wire.DeferredBytesMin))
	case timeout == 0 || f.Wait > 0 && timeout < f.Wait+wire.ReplyMargin*time.Microsecond:
		p.fail(httpapi.Invalid("request_timeout_us", "request_timeout_us must be above 0, and a second longer than a wait"))
	case f.Commit && r.Method != http.MethodPost:
		p.fail(httpapi.Invalid("auto_commit", "a proxy may repeat a %s, so it cannot commit", r.Method).Advise("use POST"))
	}
	// The client has given up after its timeout, so nothing may be committed then.
	var cancel context.CancelFunc
	f.Cancel, cancel = context.WithTimeout(r.Context(), timeout)
	defer cancel()
	defer context.AfterFunc(r.Server.Stopping(), cancel)()
	return respondPolled(p, f, r.Fetch)
}

func (p *params) microseconds(name string, otherwise, most uint64) time.Duration {
	n := p.number(name, p.get(name, strconv.FormatUint(otherwise, 10)), 64)
	if n > most {
		p.fail(httpapi.Invalid(name, "%s is %d, want at most %d", name, n, most))
	}
	return time.Duration(n) * time.Microsecond
}
