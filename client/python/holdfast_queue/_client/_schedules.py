"""The calls for recurring jobs."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import datetime
from typing import TYPE_CHECKING, Any, Literal

from .._model._checks import flag, one_of, optional_text, text, whole
from .._model._durations import Duration, from_proto, moment, span, time_of, to_proto
from .._model._errors import too_old
from .._model._job_fields import JobOptions
from .._model._specs import make_spec
from ._jobs import JobCommands

if TYPE_CHECKING:
    from typing_extensions import Unpack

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


def _key(queue: str, name: str) -> dict[str, Any]:
    return {"queue": text(queue, "queue"), "name": text(name, "name")}


def _to_info(schedule: Any) -> ScheduleInfo:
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


class ScheduleCommands(JobCommands):
    """A part of Client."""

    def put_schedule(
        self,
        queue: str,
        name: str,
        data: Any,
        *,
        cron: str = "",
        time_zone: str = "",
        every: Duration | None = None,
        start: datetime | str | None = None,
        missed: Literal["one", "all", "none"] = "one",
        no_overlap: bool = False,
        **options: Unpack[JobOptions],
    ) -> ScheduleInfo:
        """Creates or changes a schedule. A repeat changes nothing, so call it at every start.

        Set either cron, such as "0 3 * * *" in time_zone (default UTC), or every (at least 1 s).
        start: the first tick of `every`; by default, ticks count from the start of 1970.
        missed: which ticks run after an outage. no_overlap: skips a tick while the previous job is
        unfinished. data and the other options are those of enqueue.
        """
        if options.get("run_at") is not None:
            raise TypeError("a schedule has no run_at; use start")
        answer = self.call(
            "PutSchedule",
            **_key(queue, name),
            timing=_timing(cron, time_zone, every, start),
            job=make_spec(self.codec, data, options, {}),
            missed=one_of(missed, "missed", _MISSED),
            no_overlap=flag(no_overlap, "no_overlap"),
        )
        info = _to_info(answer.schedule)
        if start is not None and moment(start, "start") and info.start is None:
            raise too_old("a schedule's start", "it has saved the schedule without one")
        return info

    def get_schedule(self, queue: str, name: str) -> ScheduleInfo:
        return _to_info(self.call("GetSchedule", **_key(queue, name)).schedule)

    def list_schedules(self, queue: str = "") -> Iterator[ScheduleInfo]:
        """The schedules of one queue, or of all queues."""
        queue, token = optional_text(queue, "queue"), ""
        while True:
            page = self.call("ListSchedules", queue=queue, page_token=token, page_size=1000)
            yield from map(_to_info, page.schedules)
            token = page.next_page_token
            if not token:
                return

    def delete_schedule(self, queue: str, name: str) -> None:
        """The jobs that the schedule has enqueued stay."""
        self.call("DeleteSchedule", **_key(queue, name))

    def pause_schedule(self, queue: str, name: str) -> None:
        """Ticks during the pause do not run later."""
        self.call("PauseSchedule", **_key(queue, name))

    def resume_schedule(self, queue: str, name: str) -> None:
        self.call("ResumeSchedule", **_key(queue, name))

    def run_schedule(self, queue: str, name: str) -> int:
        """Enqueues the job now. Returns its id, or that of the unfinished job with no_overlap."""
        return int(self.call("RunSchedule", **_key(queue, name)).job_id)

    def preview_schedule(
        self,
        *,
        cron: str = "",
        time_zone: str = "",
        every: Duration | None = None,
        start: datetime | str | None = None,
        count: int = 5,
    ) -> list[datetime]:
        """Returns the next ticks of a timing, up to 100, without saving anything."""
        count = whole(count, "count")
        timing = _timing(cron, time_zone, every, start)
        answer = self.call("PreviewSchedule", timing=timing, count=count)
        return [time for tick in answer.ticks if (time := time_of(tick, "time"))]
