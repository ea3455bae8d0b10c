package tracing

import (
	"context"
	"net"
	"net/http"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"

	"galgo"
	"galgo/internal/broker"
)

var transports = map[broker.Transport]string{
	broker.TransportTCP: "tcp", broker.TransportQUIC: "quic", broker.TransportHTTP: "http", broker.TransportWebSocket: "websocket",
}

// tracer creates the span of a request after the response is sent.
type tracer struct {
	spans trace.Tracer
	joins bool   // Whether spans join the trace of an HTTP caller.
	quota *quota // Limits new traces. Nil if the operator has configured a sampler.
}

func (t *tracer) trace(c *broker.Conn, r broker.Served) {
	ctx := context.Background()
	if r.HTTP != nil && t.joins {
		ctx = propagation.TraceContext{}.Extract(ctx, propagation.HeaderCarrier(r.HTTP.Header))
	}
	if t.quota != nil && !trace.SpanContextFromContext(ctx).IsValid() && !t.quota.admits(&r) {
		return
	}
	name := r.Kind.String()
	if r.HTTP != nil {
		name = r.HTTP.Method + " " + r.HTTP.Route
	}
	_, span := t.spans.Start(ctx, name, trace.WithSpanKind(trace.SpanKindServer), trace.WithTimestamp(r.Begun))
	if span.IsRecording() {
		span.SetAttributes(attributes(c, &r)...)
		if isServerFault(&r) {
			span.SetAttributes(attribute.String("error.type", r.Code.String()))
			span.SetStatus(codes.Error, r.Code.Text())
		}
	}
	span.End()
}

// attributes returns the attributes of a span. They omit the URL path, which contains the names of
// streams, topics and users.
func attributes(c *broker.Conn, r *broker.Served) []attribute.KeyValue {
	transport := transports[c.Transport]
	if c.Protocol != "" {
		transport = c.Protocol
	}
	all := append(make([]attribute.KeyValue, 0, 8),
		attribute.String("galgo.request.kind", r.Kind.String()), attribute.String("galgo.response.code", r.Code.String()),
		attribute.String("galgo.transport", transport))
	if host, _, err := net.SplitHostPort(c.Address); err == nil {
		all = append(all, attribute.String("client.address", host))
	}
	if h := r.HTTP; h != nil {
		scheme := "http"
		if h.TLS {
			scheme = "https"
		}
		all = append(all, attribute.String("url.scheme", scheme), attribute.String("http.request.method", h.Method), attribute.String("http.route", h.Route))
		if h.Status != 0 {
			all = append(all, attribute.Int("http.response.status_code", h.Status))
		}
	}
	return all
}

// isServerFault reports whether the span gets the status Error. By OpenTelemetry's conventions, a
// client error is not an error of the server span.
func isServerFault(r *broker.Served) bool {
	return r.Code == galgo.CodeError || r.Code.Retriable() || r.HTTP != nil && r.HTTP.Status >= http.StatusInternalServerError
}
