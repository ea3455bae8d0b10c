package job

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

const (
	// ServiceTimeout is how long a request may take by default.
	ServiceTimeout = time.Minute
	// idleTimeout is shorter than that of usual servers. A request that meets their closing of the connection fails an attempt.
	idleTimeout = time.Second
	// bodyReadMax is how much of a response is read, so that its connection can serve the next job.
	bodyReadMax = 64 << 10
	// responseHeaderMax bounds the headers of a response.
	responseHeaderMax = 1 << 20
)

// retriedStatuses are the client errors that are about the URL, the credentials or the moment, and not about the message.
var retriedStatuses = []int{
	http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusProxyAuthRequired,
	http.StatusRequestTimeout, http.StatusConflict, http.StatusMisdirectedRequest, http.StatusLocked, http.StatusTooEarly,
}

// Service is a URL to which each message is posted. It is safe for concurrent use.
type Service struct {
	url     *url.URL
	address string // the text of url
	header  http.Header
	timeout time.Duration
	tooLate error // the cause when the timeout is over
	backoff backoff
	client  *http.Client
}

// ParseURL reads the URL of a service. Its errors do not repeat it, because it may hold a password.
func ParseURL(text string) (*url.URL, error) {
	u, err := url.Parse(strings.TrimSpace(text))
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" {
		return nil, errors.New("want a URL that begins with http:// or https://, such as http://localhost:8080/jobs")
	}
	return u, nil
}

// NewService returns a service that gets header with each request.
func NewService(u *url.URL, header http.Header, timeout time.Duration, concurrency int) *Service {
	transport := &http.Transport{
		Proxy: http.ProxyFromEnvironment, ForceAttemptHTTP2: true, DisableCompression: true,
		MaxIdleConnsPerHost: concurrency, IdleConnTimeout: idleTimeout, MaxResponseHeaderBytes: responseHeaderMax,
	}
	tooLate := fmt.Errorf("no response within the --timeout of %v", timeout)
	return &Service{url: u, address: u.String(), header: header, timeout: timeout, tooLate: tooLate, client: &http.Client{
		Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
}

// String leaves out the user and the query, which may hold secrets.
func (s *Service) String() string {
	return (&url.URL{Scheme: s.url.Scheme, Host: s.url.Host, Path: s.url.Path}).String()
}

// Close closes the idle connections.
func (s *Service) Close() { s.client.CloseIdleConnections() }

// Post sends a value with the Headers of its message. The error is a *Failure or a *Later, unless no request can ever succeed.
func (s *Service) Post(ctx context.Context, value []byte, header http.Header) error {
	ctx, cancel := context.WithTimeoutCause(ctx, s.timeout, s.tooLate)
	defer cancel()
	var connected atomic.Bool
	trace := &httptrace.ClientTrace{ // The transport dials again if it has written nothing to a connection that was closed.
		GetConn: func(string) { connected.Store(false) },
		GotConn: func(httptrace.GotConnInfo) { connected.Store(true) },
	}
	request, err := http.NewRequestWithContext(httptrace.WithClientTrace(ctx, trace), http.MethodPost, s.address, bytes.NewReader(value))
	if err != nil {
		return fmt.Errorf("cannot post to %v: %w", s, errors.Unwrap(err))
	}
	maps.Copy(header, s.header)
	request.Header, request.Host = header, header.Get("Host")
	response, err := s.client.Do(request)
	if err != nil {
		return s.noResponse(ctx, errors.Unwrap(err), connected.Load()) // The outer error has the whole URL.
	}
	defer response.Body.Close()
	rest := io.LimitReader(response.Body, bodyReadMax) // The status has decided already, so its errors do not matter.
	if response.StatusCode/100 == 2 {
		_, _ = io.Copy(io.Discard, rest)
		s.backoff.reset()
		return nil
	}
	body, _ := io.ReadAll(rest)
	return s.judge(response, strings.TrimSpace(strings.ToValidUTF8(string(body[:min(len(body), outputKept)]), "")))
}

func (s *Service) noResponse(ctx context.Context, err error, connected bool) error {
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	switch {
	case untrusted, errors.Is(err, http.ErrSchemeMismatch):
		return fmt.Errorf("cannot post to %v: %w", s, err)
	case !connected:
		return &Later{Delay: s.backoff.next(time.Now()), Cause: fmt.Sprintf("cannot reach %v: %v", s, err), Throttled: true}
	case ctx.Err() != nil:
		return &Failure{Cause: err.Error()}
	}
	return &Failure{Cause: fmt.Sprintf("the connection to %v has ended without a response: %v", s, err), Crashed: true}
}

// judge takes a response that is no success.
func (s *Service) judge(response *http.Response, body string) error {
	status := response.StatusCode
	cause := strings.TrimSpace(fmt.Sprint("status ", status, " ", http.StatusText(status)))
	delay, hasDelay := retryAfterOf(response)
	if status == http.StatusTooManyRequests {
		if !hasDelay {
			delay = s.backoff.next(time.Now())
		}
		return &Later{Delay: delay, Cause: cause + ", so all requests wait that long", Throttled: true}
	}
	s.backoff.reset()
	f := &Failure{Cause: cause, Output: body}
	switch {
	case status == http.StatusServiceUnavailable && hasDelay:
		return &Later{Delay: delay, Cause: cause}
	case status/100 == 3:
		f.Cause += fmt.Sprintf(", to %.200q; galgo follows no redirect, so give the final --url", response.Header.Get("Location"))
	case status/100 == 4 && !slices.Contains(retriedStatuses, status):
		f.Rejected = true
	case status == http.StatusBadGateway: // A proxy says so when the service behind it has died.
		f.Crashed = true
	}
	if hasDelay {
		f.Delay = delay
	}
	return f
}

// retryAfterOf counts a date from the Date of the response, so that the clocks need not agree.
func retryAfterOf(response *http.Response) (delay time.Duration, ok bool) {
	now, err := http.ParseTime(response.Header.Get("Date"))
	if err != nil {
		now = time.Now()
	}
	return parseRetryAfter(response.Header.Get("Retry-After"), now)
}
