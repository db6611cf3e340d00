package holdfastotel_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"holdfast.example/holdfast"
	"holdfast.example/holdfast/holdfastotel"
	"holdfast.example/holdfast/holdfasttest"
)

func TestFirstAttemptIsAChildAndARetryIsLinked(t *testing.T) {
	recorder := tracetest.NewSpanRecorder()
	otel.SetTracerProvider(sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(recorder)))
	hf := holdfasttest.Start(t).Client(holdfastotel.Tracing())
	worker := holdfast.NewWorker(hf, nil)
	holdfast.Handle(worker, "mail", func(_ context.Context, job *holdfast.Job[any]) error {
		if job.Attempt == 1 {
			return holdfast.Retry(errors.New("busy")).After(0)
		}
		job.SetResult(job.Attributes["traceparent"])
		return nil
	})
	holdfasttest.Work(t, worker)

	ctx, span := otel.Tracer("test").Start(t.Context(), "sign up")
	producer := span.SpanContext()
	header, err := holdfast.EnqueueAndWait[string](ctx, hf, "mail", nil)
	spans := recorder.Ended()
	if err != nil || len(spans) != 2 || !strings.Contains(header, producer.TraceID().String()) {
		t.Fatalf("%d spans, traceparent %q, error %v", len(spans), header, err)
	}
	first, retry := spans[0], spans[1]
	if first.Name() != "process mail" || first.Parent().SpanID() != producer.SpanID() ||
		first.Status().Description != "busy" {
		t.Errorf("first attempt: %+v", first)
	}
	if retry.Parent().IsValid() || retry.Links()[0].SpanContext.SpanID() != producer.SpanID() ||
		!slices.Contains(retry.Attributes(), attribute.Int("holdfast.attempt", 2)) {
		t.Errorf("retry: %+v", retry)
	}
}

func TestSpanOfAHandlerThatGaveUpHasAnError(t *testing.T) {
	recorder := tracetest.NewSpanRecorder()
	otel.SetTracerProvider(sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(recorder)))
	hf := holdfasttest.Start(t).Client(holdfastotel.Tracing())
	options := holdfast.WorkerOptions{Timeout: time.Millisecond, MaxAttempts: 1}
	worker := holdfast.NewWorker(hf, &options)
	holdfast.Handle(worker, "mail", func(ctx context.Context, _ *holdfast.Job[any]) error {
		<-ctx.Done()
		return nil
	})
	holdfasttest.Work(t, worker)

	_, err := holdfast.EnqueueAndWait[any](t.Context(), hf, "mail", nil)
	if !errors.Is(err, holdfast.ErrJobFailed) {
		t.Fatalf("got %v", err)
	}
	if status := recorder.Ended()[0].Status(); status.Description != holdfast.ErrJobTimeout.Error() {
		t.Errorf("got %+v", status)
	}
}
