"""trace_jobs with the real OpenTelemetry SDK."""

from node_case import NodeTest, main, wait_until
from opentelemetry import baggage, context, trace
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter

from holdfast_queue import Retry, Skip, trace_jobs

TRACER = trace.get_tracer("test")
# The span, its parent, its links and its status.
EXPECTED = [
    ("for anna", "process first", [], "UNSET"),
    ("process first", "request", [], "UNSET"),
    ("process next", None, ["process first"], "UNSET"),
    ("process next", "process first", [], "ERROR"),
    ("request", None, [], "UNSET"),
]


def handle(job):
    if job.queue == "next":
        raise Retry(delay=0) if job.attempt == 1 else Skip()
    TRACER.start_span(f"for {baggage.get_baggage('user')}").end()
    job.follow_up("next", {})


async def handle_async(job):
    handle(job)


def in_other_span(job, run):
    """A retry must not join the trace that happens to be active."""
    with trace.use_span(TRACER.start_span("never ends")):
        return run()


def rows_of(spans):
    names = {span.context.span_id: span.name for span in spans}
    for span in spans:
        parent = span.parent and names[span.parent.span_id]
        links = [names[link.context.span_id] for link in span.links]
        yield span.name, parent, links, span.status.status_code.name


class TracingTest(NodeTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.exporter, provider = InMemorySpanExporter(), TracerProvider()
        provider.add_span_processor(SimpleSpanProcessor(cls.exporter))
        trace.set_tracer_provider(provider)

    def test_a_suspension_is_no_error_and_its_child_joins_the_trace(self):
        self.exporter.clear()
        worker = self.worker(middleware=[trace_jobs])
        worker.job("parent")(lambda job: job.call("child", 0).result())
        worker.job("child")(lambda job: None)
        with worker:
            self.hf.enqueue_and_wait("parent", 0, timeout=60)
        parent = ("process parent", None, [], "UNSET")
        child = ("process child", "process parent", [], "UNSET")
        self.assertCountEqual(rows_of(self.exporter.get_finished_spans()), [parent, child, parent])

    def test_a_trace_continues_from_producer_to_handler(self):
        exporter = self.exporter
        for handler, outer in ((handle, [in_other_span]), (handle_async, [])):
            exporter.clear()
            token = context.attach(baggage.set_baggage("user", "anna"))
            with TRACER.start_as_current_span("request"):
                self.hf.enqueue("first", {})
            context.detach(token)
            worker = self.worker(middleware=[*outer, trace_jobs])
            worker.job("first")(handler)
            worker.job("next")(handler)
            with worker:
                wait_until(lambda w=worker: w.status().counts.get("done") == 2)
            self.assertCountEqual(rows_of(exporter.get_finished_spans()), EXPECTED)


if __name__ == "__main__":
    main()
