// Package tracing sends a span for each request to an OpenTelemetry collector, as the OTEL_* variables say. A platform may
// have set them for other programs, so whatever is wrong with them is a warning and never an error.
//
//   - tracing.go: start and stop of the SDK
//   - span.go, quota.go: what a span says, and how many there are
//   - variables.go, collector.go: OTLP over HTTP. The SDK's own client for that links all of gRPC
package tracing
