// Package tracing exports a span for each sampled request to an OpenTelemetry collector, configured
// by the OTEL_* environment variables. A platform may have set them for other programs, so an
// invalid value causes a warning and never an error.
//
// Requests never wait for the collector. The package has its own client for OTLP over HTTP, because
// the SDK's client links all of gRPC.
package tracing
