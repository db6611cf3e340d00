"""What the tests of the contract share: calls, refusals, and waiting for a condition."""

import dataclasses
import itertools
import unittest
from collections.abc import Callable
from typing import Any, TypeVar

import grpc

from tests.api.contract.nodes import Nodes
from tests.api.contract.stubs import v1
from tests.harness.wait import wait_until

WAIT_S = 60
CALL_S = 60
# No lease of this length ends during a test, on however busy a machine.
LONG_S = 3600.0

_Test = TypeVar("_Test", bound=Callable[..., None])
_names = itertools.count(1)


@dataclasses.dataclass(frozen=True)
class Promise:
    """Words in the comment of an element of a .proto file."""

    element: str
    words: str


def promise(element: str, words: str) -> Callable[[_Test], _Test]:
    """Says which promise a test checks. The element's comment must have the words: texts.py."""

    def mark(test: _Test) -> _Test:
        said = vars(test)
        said["promises"] = (Promise(element, words), *said.get("promises", ()))
        return test

    return mark


def span(seconds: float) -> Any:
    """A google.protobuf.Duration, exact to the microsecond."""
    duration = v1.JobSpec().lease
    duration.FromMicroseconds(round(seconds * 1e6))
    return duration


def with_binary_id(message: Any) -> bytes:
    """Serializes a message with a binary UUID as its request_id, which is not UTF-8."""
    tag = message.DESCRIPTOR.fields_by_name["request_id"].number << 3 | 2
    serialized: bytes = message.SerializeToString() + bytes([tag, 16, *range(0x80, 0x90)])
    return serialized


@dataclasses.dataclass(frozen=True)
class Refusal:
    """What a google.rpc.Status says."""

    code: str
    message: str
    domain: str = ""
    reason: str = ""
    metadata: dict[str, str] = dataclasses.field(default_factory=dict)
    retry_s: float | None = None
    fields: tuple[str, ...] = ()

    @classmethod
    def of(cls, status: Any) -> "Refusal":
        """Of the status of an item, or in the trailers of a call."""
        said: dict[str, Any] = {}
        for detail in status.details:
            info, retry, request = v1.ErrorInfo(), v1.RetryInfo(), v1.BadRequest()
            if detail.Unpack(info):
                assert "reason" not in said, f"two ErrorInfo: {status}"
                said |= {
                    "domain": info.domain,
                    "reason": info.reason,
                    "metadata": dict(info.metadata),
                }
            elif detail.Unpack(retry):
                said["retry_s"] = retry.retry_delay.ToMicroseconds() / 1e6
            elif detail.Unpack(request):
                said["fields"] = tuple(wrong.field for wrong in request.field_violations)
        code = next(code.name for code in grpc.StatusCode if code.value[0] == status.code)
        return cls(code, status.message, **said)

    @classmethod
    def of_call(cls, error: grpc.RpcError) -> "Refusal":
        """Of a call that failed."""
        for key, value in error.trailing_metadata() or ():
            if key == "grpc-status-details-bin":
                return cls.of(v1.Status.FromString(value))
        return cls(error.code().name, error.details() or "")


class Contract(unittest.TestCase):
    """A test against running nodes. Each has a queue of its own, so they can run side by side."""

    nodes: Nodes  # set before the tests run
    binary: str

    def setUp(self) -> None:
        self.queue = f"{self.id().rpartition('.')[2][:150]}-{next(_names)}"

    def call(self, method: str, accept: str = "", **fields: Any) -> Any:
        """Calls a unary method of one of the nodes, and returns its answer. `accept`: a guard."""
        return self.nodes.method(method)(getattr(v1, method + "Request")(**fields), timeout=CALL_S,
                                         metadata=[("holdfast-accept", accept)] if accept else None)

    def refusal(self, method: str, **fields: Any) -> Refusal:
        """Calls a method that must fail, and returns how it did."""
        with self.assertRaises(grpc.RpcError, msg=f"{method} with {str(fields)[:300]}") as caught:
            self.call(method, **fields)
        return Refusal.of_call(caught.exception)

    def assert_refused(self, refusal: Refusal, code: str, reason: str) -> None:
        self.assertEqual(
            (refusal.code, refusal.domain, refusal.reason), (code, "holdfast", reason), refusal
        )

    def assert_item(self, item: Any, code: str, reason: str) -> None:
        """That a result has this error."""
        self.assertTrue(item.HasField("error"), item)
        self.assert_refused(Refusal.of(item.error), code, reason)

    def assert_done(self, results: Any, count: int) -> None:
        """That there are so many results, none with an error."""
        self.assertEqual(len(results), count)
        for result in results:
            self.assertFalse(result.HasField("error"), result)

    def assert_invalid(self, field: str, method: str, **fields: Any) -> None:
        """That the call is refused for this field."""
        refusal = self.refusal(method, **fields)
        self.assert_refused(refusal, "INVALID_ARGUMENT", "INVALID_FIELD")
        self.assertEqual(refusal.fields, (field,), refusal)

    def enqueue(self, *bodies: bytes, queue: str = "", **spec: Any) -> list[int]:
        """Enqueues a job for each body, and returns their ids."""
        jobs = [v1.JobSpec(body=body, **spec) for body in bodies or (b"x",)]
        results = self.call("Enqueue", queue=queue or self.queue, jobs=jobs).results
        self.assert_done(results, len(jobs))
        return [result.job_id for result in results]

    def reserve(self, count: int = 1, **fields: Any) -> list[Any]:
        """Leases so many jobs, for long unless said otherwise; waits for the first."""
        fields = {
            "queues": [self.queue],
            "max_jobs": count,
            "wait": span(WAIT_S / 2),
            "lease": span(LONG_S),
            **fields,
        }
        jobs = list(self.call("Reserve", **fields).jobs)
        self.assertEqual(len(jobs), count)
        return jobs

    def reserve_none(self, **fields: Any) -> None:
        """That there is nothing to lease now."""
        self.assertEqual(list(self.call("Reserve", **{"queues": [self.queue], **fields}).jobs), [])

    def bury(self, count: int, **spec: Any) -> list[int]:
        """Adds buried jobs, and returns their ids."""
        return self.enqueue(*[b"x"] * count, buried=True, **spec)

    def peek(self, job_id: int) -> Any:
        return self.call("Peek", job_id=job_id).job

    def listed(self, state: int, **fields: Any) -> list[int]:
        """The ids of the queue's jobs of a state."""
        jobs = self.call("ListJobs", queue=self.queue, state=state, **fields).jobs
        return [job.id for job in jobs]

    def counts(self) -> Any:
        return self.call("GetQueue", name=self.queue).counts

    def set_queue(self, **options: Any) -> Any:
        """Sets the options of the queue."""
        return self.call("UpdateQueue", queue=v1.Queue(name=self.queue, **options))

    def eventually(self, condition: Callable[[], Any], within_s: float = WAIT_S) -> Any:
        """Waits until the condition is true, and returns what it was."""
        return wait_until(condition, timeout_s=within_s)
