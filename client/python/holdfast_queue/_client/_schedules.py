"""The calls for recurring jobs."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, Literal

from .._model._checks import flag, one_of, optional_text, text, whole
from .._model._durations import Duration, from_proto, moment, span, time_of, to_proto
from .._model._job_fields import JobOptions
from .._model._read_back import codec_for
from .._model._specs import make_spec
from ._interfaces import Caller

_MISSED = ("one", "all", "none")


@dataclass(frozen=True)
class ScheduleInfo:
    """A schedule. every: in seconds; 0 with `cron`. body, group: empty in lists."""

    queue: str
    name: str
    cron: str
    time_zone: str
    every: float
    missed: str
    no_overlap: bool
    paused: bool
    next_at: datetime | None
    last_at: datetime | None
    run_count: int
    missed_count: int
    skipped_count: int
    body: bytes = field(repr=False)
    group: str | None = None
    start: datetime | None = None


def _timing(
    cron: str, time_zone: str, every: Duration | None, start: datetime | str | None
) -> dict[str, Any]:
    interval = {} if every is None else {"every": span(every, "every")}
    if start is not None:
        interval["start_time"] = to_proto(moment(start, "start"))
    texts = {
        "cron": optional_text(cron, "cron"),
        "time_zone": optional_text(time_zone, "time_zone"),
    }
    return {**texts, **interval}


def to_key(queue: str, name: str) -> dict[str, Any]:
    return {"queue": text(queue, "queue"), "name": text(name, "name")}


def to_info(schedule: Any) -> ScheduleInfo:
    return ScheduleInfo(
        queue=schedule.queue,
        name=schedule.name,
        cron=schedule.timing.cron,
        time_zone=schedule.timing.time_zone,
        every=from_proto(schedule.timing.every),
        missed=dict(enumerate(_MISSED, 1)).get(schedule.missed, "one"),
        no_overlap=schedule.no_overlap,
        paused=schedule.paused,
        next_at=time_of(schedule, "next_time"),
        last_at=time_of(schedule, "last_time"),
        run_count=schedule.run_count,
        missed_count=schedule.missed_count,
        skipped_count=schedule.skipped_count,
        body=schedule.job.body,
        group=schedule.job.group or None,
        start=time_of(schedule.timing, "start_time"),
    )


def put_schedule(
    client: Caller,
    queue: str,
    name: str,
    data: Any,
    options: JobOptions,
    *,
    cron: str,
    time_zone: str,
    every: Duration | None,
    start: datetime | str | None,
    missed: Literal["one", "all", "none"],
    no_overlap: bool,
) -> ScheduleInfo:
    if options.get("run_at") is not None:
        raise TypeError("a schedule has no run_at; use start")
    answer = client.call(
        "PutSchedule",
        **to_key(queue, name),
        timing=_timing(cron, time_zone, every, start),
        job=make_spec(codec_for(queue, client.codec), data, options, {}),
        missed=one_of(missed, "missed", _MISSED),
        no_overlap=flag(no_overlap, "no_overlap"),
    )
    return to_info(answer.schedule)


def list_schedules(client: Caller, queue: str) -> Iterator[ScheduleInfo]:
    queue, token = optional_text(queue, "queue"), ""
    while True:
        page = client.call("ListSchedules", queue=queue, page_token=token, page_size=1000)
        yield from map(to_info, page.schedules)
        token = page.next_page_token
        if not token:
            return


def preview_schedule(
    client: Caller,
    *,
    cron: str,
    time_zone: str,
    every: Duration | None,
    start: datetime | str | None,
    count: int,
) -> list[datetime]:
    count = whole(count, "count")
    timing = _timing(cron, time_zone, every, start)
    answer = client.call("PreviewSchedule", timing=timing, count=count)
    return [time for tick in answer.ticks if (time := time_of(tick, "time"))]
