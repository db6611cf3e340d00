"""Carries the W3C traceparent from producer to worker, if OpenTelemetry is installed."""

from __future__ import annotations

import contextlib
import importlib
from collections.abc import Iterator
from typing import Any, Callable

from ._outcomes import Skip, Snooze, Suspended


def _optional(name: str) -> Any:
    try:
        return importlib.import_module(name)
    except ImportError:
        return None


_context = _optional("opentelemetry.context")
_trace = _optional("opentelemetry.trace")
_propagate = _optional("opentelemetry.propagate")


def trace_attributes() -> dict[str, str]:
    """The current span, if there is one, as attributes for a new job."""
    carrier: dict[str, str] = {}
    if _trace is not None and _trace.get_current_span().get_span_context().is_valid:
        _propagate.inject(carrier)
    return carrier


def trace_jobs(job: Any, run: Callable[[], Any]) -> Any:
    """Middleware: runs each handler in a span that follows the producer's.

    A retry is linked to the producer's span, so each attempt is a trace of its own.

    A call for many jobs has one span, which is linked to the span of each producer.

    Any exception but Snooze, Skip and Suspended marks the span as an error.
    """
    with _span(job):
        return run()


async def trace_jobs_async(job: Any, run: Callable[[], Any]) -> Any:
    with _span(job):
        return await run()


@contextlib.contextmanager
def _span(job: Any) -> Iterator[None]:
    if _trace is None:
        raise RuntimeError("trace_jobs needs the package opentelemetry-api")
    jobs = job if isinstance(job, list) else [job]
    contexts = [_propagate.extract(dict(one.attributes)) for one in jobs]
    origins = [_trace.get_current_span(one).get_span_context() for one in contexts]
    job, is_single = jobs[0], len(jobs) == 1
    attributes = {"messaging.system": "holdfast", "messaging.destination.name": job.queue}
    if is_single:
        attributes.update({"messaging.message.id": str(job.id), "holdfast.attempt": job.attempt})
    else:
        attributes["messaging.batch.message_count"] = len(jobs)
    parent = contexts[0] if is_single else _context.Context()
    first = is_single and job.attempt == 1
    span = _trace.get_tracer("holdfast_queue").start_span(
        f"process {job.queue}",
        context=parent if first else _trace.set_span_in_context(_trace.INVALID_SPAN, parent),
        kind=_trace.SpanKind.CONSUMER,
        attributes=attributes,
        links=[] if first else [_trace.Link(one) for one in origins if one.is_valid],
    )
    harmless = None
    token = _context.attach(parent)  # for the producer's baggage
    try:
        with _trace.use_span(span, end_on_exit=True):
            try:
                yield
            except (Snooze, Skip, Suspended) as outcome:  # They must not mark the span as an error.
                harmless = outcome
    finally:
        _context.detach(token)
    if harmless is not None:
        raise harmless
