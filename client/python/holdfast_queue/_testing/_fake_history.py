"""The records of a fake's finished jobs, and the progress of its jobs. See docs/history.md."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from typing import TYPE_CHECKING, Any, Callable

from .._job._results import NONE
from .._model._durations import from_proto, to_proto
from .._model._protocol import OUTCOME_PURGED

if TYPE_CHECKING:
    from ._fake_state import Stored

FINISHED = "finished"
LIMITS = {"keep_finished_max_jobs": 1_000_000, "keep_finished_max_bytes": 1 << 30}
_REPORTS_MAX = 1000


def keep_of(job: Stored, options: Any) -> float:
    return max(job.keep, from_proto(options.keep_finished))


def payload_bytes(spec: Any) -> int:
    """What a job counts against max_bytes: its texts, each with its length, and its body."""
    texts = [spec.dedup_key, *spec.attributes, *spec.attributes.values()]
    sizes = [len(text.encode()) for text in ([*texts, spec.group] if spec.group else texts)]
    for one in spec.typed_attributes:
        sizes += [len(one.name.encode()), len(one.type.encode()), len(one.value)]
    if spec.typed_attributes:
        sizes += [0] * len(spec.attributes)  # their empty types
    header = 2 + bool(spec.group or spec.typed_attributes)
    varints = sum(max(1, (size.bit_length() + 6) // 7) for size in sizes)
    return header + varints + sum(sizes) + len(spec.body)


def matches(job: Stored, wanted: Any) -> bool:
    """wanted: a JobFilter."""
    failure = job.failure_records[-1] if job.failure_records else {}
    values = {name: text.encode() for name, text in job.spec.attributes.items()}
    values.update((one.name, one.value) for one in job.spec.typed_attributes)
    return (
        wanted.group in ("", job.spec.group)
        and wanted.outcome in (0, job.end.get("outcome"))
        and all(values.get(name) == text.encode() for name, text in wanted.attributes.items())
        and wanted.body_contains in job.spec.body
        and any(wanted.error_contains in failure.get(part, "") for part in ("type", "message"))
    )


class FakeHistory:
    """records: by id, in the order of their ends. version: of the latest progress of any job."""

    def __init__(self) -> None:
        self.records: dict[int, Stored] = {}
        self.version = 0

    def of(self, queue: str) -> list[Stored]:
        return [job for job in self.records.values() if job.queue == queue]

    def remove(self, jobs: Iterable[Stored]) -> None:
        for job in jobs:
            del self.records[job.id]

    def report(self, job: Stored, progress: Any, now: float) -> None:
        self.version += 1
        job.progress = {
            "fraction": round(progress.fraction, 6) if progress.HasField("fraction") else None,
            "text": progress.text,
            "time": to_proto(now),
            "version": self.version,
        }
        job.reports.append(job.progress)
        del job.reports[:-_REPORTS_MAX]

    def finish(self, job: Stored, end: dict[str, Any], options: Any, now: float) -> None:
        """The job has left its queue. Keeps its record, if it has one. end: of a JobEnd."""
        keep = 0 if end["outcome"] == OUTCOME_PURGED else keep_of(job, options)
        job.state, job.progress, job.ends_at = FINISHED, None, now + keep
        job.end = {name: end.get(name) for name in ("outcome", "successor_job_id")}
        job.end["time"] = to_proto(now)
        if not keep:
            return
        job.end.update(end, expire_time=to_proto(job.ends_at))
        job.record_bytes = payload_bytes(job.spec)
        result = job.end.pop("result", None)
        if result is not None and result.format != NONE:
            job.end["result"] = result
            job.record_bytes += len(result.value)
        self.records[job.id] = job

    def trim(self, now: float, options_of: Callable[[str], Any]) -> None:
        """Removes the records that have expired, and the oldest ones beyond a queue's limits."""
        self.remove([job for job in self.records.values() if job.ends_at <= now])
        used: Counter[tuple[str, str]] = Counter()
        for job in reversed(list(self.records.values())):
            options = options_of(job.queue)
            for (name, default), amount in zip(LIMITS.items(), (1, job.record_bytes)):
                used[job.queue, name] += amount
                if used[job.queue, name] > (getattr(options, name) or default):
                    self.records.pop(job.id, None)
