// Package holdfastotel carries OpenTelemetry traces from producers to handlers:
//
//	hf, err := holdfast.Connect(endpoints, holdfastotel.Tracing())
//
// It uses the global tracer provider and propagator. Without a propagator, it uses W3C trace
// context and baggage, as Holdfast's other libraries do.
package holdfastotel

import (
	"cmp"
	"context"
	"strconv"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	otelcodes "go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"

	"holdfast.example/holdfast"
)

// Tracing adds the caller's trace context to each new job, and runs each handler in a span. The
// span of the first attempt is a child of the producer's. A retry starts a trace that links to it.
// A call with many jobs has one span, which links to the producers of all of them.
func Tracing() holdfast.ClientOption {
	return holdfast.WithJobsHook(holdfast.Hooks{Enqueue: Parent, Work: traceJob}, traceJobs)
}

// Parent adds the trace context of ctx to a job that is made without a client, as in an outbox.
func Parent(ctx context.Context) holdfast.JobOption {
	carrier := propagation.MapCarrier{}
	if trace.SpanContextFromContext(ctx).IsValid() {
		propagator().Inject(ctx, carrier)
	}
	return holdfast.Attributes(carrier)
}

func propagator() propagation.TextMapPropagator {
	if global := otel.GetTextMapPropagator(); len(global.Fields()) > 0 {
		return global
	}
	return propagation.NewCompositeTextMapPropagator(
		propagation.TraceContext{}, propagation.Baggage{})
}

func traceJob(ctx context.Context, job *holdfast.RawJob, next func(context.Context) error) error {
	// A span around the whole worker must not become the parent of its jobs.
	ctx = trace.ContextWithSpanContext(ctx, trace.SpanContext{})
	ctx = propagator().Extract(ctx, propagation.MapCarrier(job.Attributes))
	options := []trace.SpanStartOption{
		trace.WithSpanKind(trace.SpanKindConsumer),
		trace.WithAttributes(
			attribute.String("messaging.system", "holdfast"),
			attribute.String("messaging.destination.name", job.Queue),
			attribute.String("messaging.message.id", strconv.FormatUint(job.ID, 10)),
			attribute.Int("holdfast.attempt", job.Attempt),
		),
	}
	if job.Attempt > 1 {
		options = append(options, trace.WithNewRoot(), trace.WithLinks(trace.LinkFromContext(ctx)))
	}
	ctx, span := otel.Tracer("holdfast").Start(ctx, "process "+job.Queue, options...)
	defer span.End()
	err := next(ctx)
	recordFailure(ctx, span, err)
	return err
}

func traceJobs(ctx context.Context, jobs []*holdfast.RawJob) (context.Context, func(error)) {
	var links []trace.Link
	for _, job := range jobs {
		producer := propagator().Extract(context.Background(), propagation.MapCarrier(job.Attributes))
		if link := trace.LinkFromContext(producer); link.SpanContext.IsValid() {
			links = append(links, link)
		}
	}
	ctx, span := otel.Tracer("holdfast").Start(ctx, "process "+jobs[0].Queue,
		trace.WithSpanKind(trace.SpanKindConsumer), trace.WithNewRoot(), trace.WithLinks(links...),
		trace.WithAttributes(
			attribute.String("messaging.system", "holdfast"),
			attribute.String("messaging.destination.name", jobs[0].Queue),
			attribute.Int("messaging.batch.message_count", len(jobs)),
		))
	return ctx, func(err error) {
		defer span.End()
		for _, job := range jobs {
			err = cmp.Or(err, failureOf(job.Failure()))
		}
		recordFailure(ctx, span, err)
	}
}

func recordFailure(ctx context.Context, span trace.Span, err error) {
	// After a cancellation, nil is no success.
	if failure := failureOf(cmp.Or(err, context.Cause(ctx))); failure != nil {
		span.RecordError(failure)
		span.SetStatus(otelcodes.Error, failure.Error())
	}
}

// failureOf returns nil for a verdict that is no failure.
func failureOf(err error) error {
	if outcome := holdfast.OutcomeOf(err); outcome == holdfast.Failed || outcome == holdfast.Buried {
		return err
	}
	return nil
}
