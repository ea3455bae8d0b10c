package tracing

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strconv"
	"time"

	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"
)

const (
	attemptsMax  = 5
	firstPause   = 250 * time.Millisecond // between attempts; it doubles
	answerMax    = 64 << 10
	warnInterval = 10 * time.Minute
)

// collector is an otlptrace.Client for OTLP over HTTP. One goroutine of the SDK uploads; while it waits, spans queue up to a
// bound and are then dropped.
type collector struct {
	endpoint *url.URL
	header   http.Header
	gzip     bool
	timeout  time.Duration // of a batch, with all attempts; 0: none

	client http.Client
	open   context.Context
	cancel context.CancelFunc
	log    *slog.Logger
	warned time.Time
}

func newCollector(endpoint *url.URL, secure *tls.Config, log *slog.Logger) *collector {
	c := &collector{endpoint: endpoint, log: log}
	c.open, c.cancel = context.WithCancel(context.Background())
	c.client.Transport = &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: secure, TLSHandshakeTimeout: 10 * time.Second, IdleConnTimeout: time.Minute}
	// The headers have the key to the collector, which no other host may get.
	c.client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return c
}

func (c *collector) Start(context.Context) error { return nil }
func (c *collector) Stop(context.Context) error  { return nil }

// close ends the upload that is under way, and all later ones. The SDK would call Stop only after them.
func (c *collector) close() {
	c.cancel()
	c.client.CloseIdleConnections()
}

// UploadTraces logs its errors itself, since the SDK would report each.
func (c *collector) UploadTraces(ctx context.Context, spans []*tracepb.ResourceSpans) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(c.open, func() { cancel(nil) })()
	if c.timeout > 0 {
		defer time.AfterFunc(c.timeout, func() { cancel(fmt.Errorf("no answer in %v", c.timeout)) }).Stop()
	}
	if err := c.upload(ctx, spans); err != nil && c.open.Err() == nil && time.Since(c.warned) >= warnInterval {
		c.warned = time.Now()
		c.log.Warn("spans are dropped: the collector does not take them; check it, or set OTEL_TRACES_EXPORTER=none", "collector", c.endpoint.Host, "err", err)
	}
	return nil
}

func (c *collector) upload(ctx context.Context, spans []*tracepb.ResourceSpans) error {
	// OTLP keeps TracesData the same as ExportTraceServiceRequest, whose package imports gRPC.
	body, err := proto.Marshal(&tracepb.TracesData{ResourceSpans: spans})
	if err != nil {
		return err
	}
	if c.gzip {
		body = compress(body)
	}
	for attempt, pause := 1, firstPause; ; attempt, pause = attempt+1, 2*pause {
		retry, after, err := c.post(ctx, body)
		if !retry || attempt == attemptsMax {
			return err
		}
		select {
		case <-time.After(max(after, pause/2+rand.N(pause))):
		case <-ctx.Done():
			return err
		}
	}
}

func compress(body []byte) []byte {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	w.Write(body) // a buffer accepts everything
	w.Close()
	return packed.Bytes()
}

// post makes one attempt. OTLP says which failures may be retried, and lets the collector ask for a pause.
func (c *collector) post(ctx context.Context, body []byte) (retry bool, after time.Duration, _ error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, c.endpoint.String(), bytes.NewReader(body))
	if err != nil {
		return false, 0, err
	}
	request.Header = c.header.Clone()
	request.Header.Set("Content-Type", "application/x-protobuf")
	if c.gzip {
		request.Header.Set("Content-Encoding", "gzip")
	}
	answer, err := c.client.Do(request)
	if err != nil {
		return true, 0, errors.Unwrap(err) // a *url.Error, whose URL may have a key
	}
	defer answer.Body.Close()
	_, _ = io.CopyN(io.Discard, answer.Body, answerMax) // so that the connection is used again
	if answer.StatusCode/100 == 2 {
		return false, 0, nil
	}
	switch answer.StatusCode {
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		retry = true
	}
	return retry, retryAfter(answer.Header.Get("Retry-After"), time.Now()), fmt.Errorf("it answers with status %d", answer.StatusCode)
}

// retryAfter reads the header, which has seconds or a date (RFC 9110, section 10.2.3).
func retryAfter(value string, now time.Time) time.Duration {
	if date, err := http.ParseTime(value); err == nil {
		return max(0, date.Sub(now))
	}
	seconds, _ := strconv.ParseUint(value, 10, 16)
	return time.Duration(seconds) * time.Second
}
