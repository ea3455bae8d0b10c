package mcp

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	sdk "github.com/modelcontextprotocol/go-sdk/mcp"
)

// Remote serves the tools from a server on the network. It connects at the first tool call, so the
// server may start later.
type Remote struct {
	// Locate returns the URLs at which the server may be, at least one. It is called again after a failure.
	Locate func(context.Context) ([]string, error)
	// Token is an access token. Without a token, Username and Password sign in.
	Token, Username, Password string
	TLS                       *tls.Config
	Timeout                   time.Duration // of a request

	client http.Client
	link   atomic.Pointer[link]
}

// link is the URL of a node and the credentials that it last accepted.
type link struct{ url, authorization string }

// Serve offers the tools to one client, until in or ctx ends.
func (r *Remote) Serve(ctx context.Context, version string, send bool, in io.Reader, out io.Writer) error {
	r.client = http.Client{
		Transport: &http.Transport{TLSClientConfig: r.TLS, IdleConnTimeout: time.Minute}, Timeout: r.Timeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }, // a redirect would forward the password
	}
	defer r.client.CloseIdleConnections()
	server := newServer(version, send, func(ofCall context.Context, c call) (object, error) {
		ofCall, cancel := context.WithCancel(ofCall)
		defer cancel()
		defer context.AfterFunc(ctx, cancel)() // at shutdown the SDK waits for running calls
		return r.do(ofCall, c)
	})
	err := server.Run(ctx, &sdk.IOTransport{Reader: io.NopCloser(in), Writer: unclosed{out}})
	if ctx.Err() != nil {
		return nil // clients also stop an MCP server with a signal
	}
	return err
}

type unclosed struct{ io.Writer }

func (unclosed) Close() error { return nil }

// do makes a call. If the node has failed or the login has ended, it reconnects and retries, which is safe because
// requests that store messages have an idempotency key.
func (r *Remote) do(ctx context.Context, c call) (object, error) {
	var first error
	if l := r.link.Load(); l != nil {
		response, err := r.doAt(ctx, l, c)
		switch status := statusOf(err); {
		case err == nil || ctx.Err() != nil:
			return response, err
		case status == 0 || status >= http.StatusInternalServerError:
			first = err // its outcome may be unknown, whatever the retry returns
		case status != http.StatusUnauthorized:
			return nil, err
		}
	}
	urls, err := r.Locate(ctx)
	failures := []error{first, err}
	for _, url := range urls {
		response, err := r.reconnectAndDo(ctx, url, c)
		if err == nil {
			return response, nil
		}
		failures = append(failures, err)
		if status := statusOf(err); status > 0 && status < http.StatusInternalServerError {
			break // the other nodes would return the same error
		}
	}
	return nil, errors.Join(failures...)
}

func (r *Remote) reconnectAndDo(ctx context.Context, url string, c call) (object, error) {
	l := &link{url: url}
	if err := r.recognise(ctx, l); err != nil {
		return nil, fmt.Errorf("no HTTP API of galgo at %s: %w; check http.address and http.tls.enabled of the server, or start galgo mcp with --url", url, err)
	}
	token, err := r.signIn(ctx, l)
	if err != nil {
		return nil, err
	}
	l.authorization = "Bearer " + token
	r.link.Store(l)
	return r.doAt(ctx, l, c)
}

// recognise checks that the server is galgo, so that the credentials are not sent to another
// program on that port.
func (r *Remote) recognise(ctx context.Context, l *link) error {
	document, err := r.doAt(ctx, l, call{target: "/v1/openapi.json"})
	var info struct{ Title string }
	if err == nil && (json.Unmarshal(document["info"], &info) != nil || !strings.HasPrefix(info.Title, "galgo")) {
		return errors.New("another program listens there")
	}
	return err
}

func (r *Remote) signIn(ctx context.Context, l *link) (token string, _ error) {
	if r.Token != "" {
		return r.Token, nil
	}
	response, err := r.doAt(ctx, l, call{target: "/users/login", body: string(encode(map[string]string{"username": r.Username, "password": r.Password}))})
	if err != nil {
		return "", err
	}
	var access struct{ Token string }
	err = json.Unmarshal(response["access_token"], &access)
	return access.Token, err
}

func (r *Remote) doAt(ctx context.Context, l *link, c call) (object, error) {
	request, err := c.request(ctx, l.url, l.authorization)
	if err != nil {
		return nil, err
	}
	response, err := r.client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, responseMax+1))
	if err != nil {
		return nil, fmt.Errorf("the response from %s ended early: %w", l.url, err)
	}
	return decodeResponse(response.StatusCode, body)
}
