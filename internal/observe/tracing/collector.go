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
	firstBackoff = 250 * time.Millisecond // The first backoff. It doubles with each attempt.
	responseMax  = 64 << 10
	warnInterval = 10 * time.Minute
)

// collector is an otlptrace.Client for OTLP over HTTP. The SDK uploads on one goroutine. While an
// upload blocks, spans queue up to a limit and are then dropped.
type collector struct {
	endpoint *url.URL
	header   http.Header
	gzip     bool
	timeout  time.Duration // For one batch, including retries. 0 means no timeout.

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
	// Do not follow redirects: the headers contain the collector's API key.
	c.client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return c
}

func (c *collector) Start(context.Context) error { return nil }
func (c *collector) Stop(context.Context) error  { return nil }

// close cancels the current upload and all later ones. Stop cannot do that, because the SDK calls
// it only after the uploads have ended.
func (c *collector) close() {
	c.cancel()
	c.client.CloseIdleConnections()
}

// UploadTraces logs errors itself, with a rate limit, because the SDK would report every one.
func (c *collector) UploadTraces(ctx context.Context, spans []*tracepb.ResourceSpans) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(c.open, func() { cancel(nil) })()
	if c.timeout > 0 {
		defer time.AfterFunc(c.timeout, func() { cancel(fmt.Errorf("the trace collector did not respond within %v", c.timeout)) }).Stop()
	}
	if err := c.upload(ctx, spans); err != nil && c.open.Err() == nil && time.Since(c.warned) >= warnInterval {
		c.warned = time.Now()
		c.log.Warn("spans are dropped: the export to the collector failed; check the collector, or set OTEL_TRACES_EXPORTER=none", "collector", c.endpoint.Host, "err", err)
	}
	return nil
}

func (c *collector) upload(ctx context.Context, spans []*tracepb.ResourceSpans) error {
	// TracesData is sent in place of ExportTraceServiceRequest. OTLP guarantees that both have the
	// same encoding, and the request's package imports gRPC.
	body, err := proto.Marshal(&tracepb.TracesData{ResourceSpans: spans})
	if err != nil {
		return err
	}
	if c.gzip {
		body = compress(body)
	}
	for attempt, pause := 1, firstBackoff; ; attempt, pause = attempt+1, 2*pause {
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
	w.Write(body) // Writes to a buffer do not fail.
	w.Close()
	return packed.Bytes()
}

// post makes one attempt. It reports whether OTLP allows a retry, and the delay that the collector
// requests.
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
	response, err := c.client.Do(request)
	if err != nil {
		return true, 0, errors.Unwrap(err) // Unwrap the *url.Error, whose URL may contain a key.
	}
	defer response.Body.Close()
	_, _ = io.CopyN(io.Discard, response.Body, responseMax) // Drain the body, so that the connection is reused.
	if response.StatusCode/100 == 2 {
		return false, 0, nil
	}
	switch response.StatusCode {
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		retry = true
	}
	return retry, retryAfter(response.Header.Get("Retry-After"), time.Now()), fmt.Errorf("the collector responded with status %d", response.StatusCode)
}

// retryAfter parses a Retry-After header, which has seconds or a date (RFC 9110, section 10.2.3).
func retryAfter(value string, now time.Time) time.Duration {
	if date, err := http.ParseTime(value); err == nil {
		return max(0, date.Sub(now))
	}
	seconds, _ := strconv.ParseUint(value, 10, 16)
	return time.Duration(seconds) * time.Second
}
