package tracing

import (
	"context"
	"log/slog"
	"os"
	"slices"
	"time"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"

	"galgo/internal/broker"
)

const (
	// stopGrace is how long a stop waits for the collector to take the last spans.
	stopGrace = 200 * time.Millisecond
	// queueMax bounds the spans that wait for the collector. The SDK allocates by the variable without a bound.
	queueMax = 1 << 17
)

// Start returns a tracer, or nil if the variables of the process ask for none. It connects to nobody. stop sends the last spans.
func Start(version string, log *slog.Logger) (_ broker.Tracer, stop func()) {
	v := variables{log}
	if !v.enabled() {
		return nil, func() {}
	}
	c, err := v.collector()
	if err != nil {
		log.Warn("the server runs without traces", "err", err)
		return nil, func() {}
	}
	otel.SetErrorHandler(otel.ErrorHandlerFunc(func(err error) {
		log.Warn("a setting of the traces is ignored; check the OTEL_* variables", "err", err)
	}))
	provider := sdk.NewTracerProvider(sdk.WithResource(describe(version)), sdk.WithBatcher(otlptrace.NewUnstarted(c), v.batching()...))
	propagators := words("OTEL_PROPAGATORS")
	t := &tracer{spans: provider.Tracer("galgo"), joins: len(propagators) == 0 || slices.Contains(propagators, "tracecontext")}
	if value("OTEL_TRACES_SAMPLER") == "" {
		t.quota = new(quota)
	}
	log.Info("traces are sent", "collector", c.endpoint.Host)
	return t.trace, func() {
		ctx, cancel := context.WithTimeout(context.Background(), stopGrace)
		defer cancel()
		_ = provider.Shutdown(ctx) // what is not sent by then is dropped
		c.close()
	}
}

// describe says whose spans these are. The variables win.
func describe(version string) *resource.Resource {
	host, _ := os.Hostname()
	r, _ := resource.New(context.Background(), // with an error it has what could be read, and the provider reports the rest
		resource.WithAttributes(attribute.String("service.name", "galgo"), attribute.String("service.version", version), attribute.String("host.name", host)),
		resource.WithTelemetrySDK(), resource.WithFromEnv())
	return r
}

func (v variables) batching() []sdk.BatchSpanProcessorOption {
	queue := v.number("OTEL_BSP_MAX_QUEUE_SIZE", sdk.DefaultMaxQueueSize, 1, queueMax)
	return []sdk.BatchSpanProcessorOption{
		sdk.WithMaxQueueSize(queue),
		sdk.WithMaxExportBatchSize(min(queue, v.number("OTEL_BSP_MAX_EXPORT_BATCH_SIZE", sdk.DefaultMaxExportBatchSize, 1, queueMax))),
		sdk.WithBatchTimeout(max(time.Millisecond, v.duration("OTEL_BSP_SCHEDULE_DELAY", sdk.DefaultScheduleDelay))), // the SDK would spin on 0
		sdk.WithExportTimeout(v.duration("OTEL_BSP_EXPORT_TIMEOUT", sdk.DefaultExportTimeout)),
	}
}
