package holdfastotel_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"go.opentelemetry.io/otel"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"

	"holdfast.example/holdfast"
	"holdfast.example/holdfast/holdfastotel"
	"holdfast.example/holdfast/holdfasttest"
)

func TestCallWithManyJobsHasOneSpanThatLinksToEachProducer(t *testing.T) {
	recorder := tracetest.NewSpanRecorder()
	otel.SetTracerProvider(sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(recorder)))
	hf := holdfasttest.Start(t).Client(holdfastotel.Tracing())
	worker := holdfast.NewWorker(hf, nil)
	options := &holdfast.JobsOptions{MaxJobs: 2, MaxWait: time.Hour}
	send := func(ctx context.Context, jobs []*holdfast.Job[any]) error {
		jobs[0].Fail(holdfast.Bury(errors.New("no address")))
		jobs[1].SetResult(trace.SpanContextFromContext(ctx).SpanID().String())
		return nil
	}
	holdfast.HandleJobs(worker, "mail", options, send)
	holdfasttest.Work(t, worker)

	first, producer := otel.Tracer("test").Start(t.Context(), "sign up")
	if _, err := hf.Enqueue(first, "mail", nil); err != nil {
		t.Fatal(err)
	}
	second, _ := otel.Tracer("test").Start(t.Context(), "order")
	current, err := holdfast.EnqueueAndWait[string](second, hf, "mail", nil)
	spans := recorder.Ended()
	if err != nil || len(spans) != 1 {
		t.Fatalf("%d spans, error %v", len(spans), err)
	}
	if span := spans[0]; span.SpanContext().SpanID().String() != current || len(span.Links()) != 2 ||
		span.Links()[0].SpanContext.SpanID() != producer.SpanContext().SpanID() ||
		span.Status().Description != "no address" {
		t.Errorf("got %+v", span)
	}
}
