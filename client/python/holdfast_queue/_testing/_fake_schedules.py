"""The schedules of a fake. Those with `every` tick as the clock moves.

Only the server evaluates cron expressions, so tests run such schedules with run_schedule.
"""

from __future__ import annotations

import copy
from datetime import datetime, timezone
from typing import Any

from google.rpc import status_pb2

from .._model._durations import from_proto, to_proto
from .._model._errors import HoldfastError, from_status
from .._model._protocol import METHODS, SCOPE_DONE
from ._fake_rules import not_modelled
from ._fake_server import FakeServer
from ._fake_state import ENDLESS, FakeState

_TICKS_MAX = 100_000


class SchedulingFakeServer(FakeServer):
    """Also answers the calls for schedules."""

    def __init__(self, state: FakeState) -> None:
        super().__init__(state)
        self._starts = {0.0: 0.0}  # those that were given, by the fake's clock

    def advance(self, duration: float) -> None:
        """Moves the clock from tick to tick."""
        end = self._state.now + duration
        running = [schedule for schedule in self._schedules() if not schedule.paused]
        for _ in range(_TICKS_MAX):
            at = min([end, *(self._next(schedule.timing) for schedule in running)])
            due = [schedule for schedule in running if self._next(schedule.timing) == at]
            self._state.advance(at - self._state.now)
            if not due:
                return
            for schedule in due:
                self._tick(schedule)
        raise RuntimeError(f"more than {_TICKS_MAX} ticks: advance the clock in smaller steps")

    def _tick(self, schedule: Any) -> None:
        result = self._run(schedule)
        if "error" in result:
            schedule.missed_count += 1
        elif result["deduplicated"]:
            schedule.skipped_count += 1
        else:
            schedule.run_count += 1
            schedule.last_time.CopyFrom(type(schedule.last_time)(**to_proto(self._state.now)))

    def _run(self, schedule: Any) -> dict[str, Any]:
        spec = copy.deepcopy(schedule.job)
        now = datetime.fromtimestamp(self._state.now, timezone.utc)
        spec.attributes["holdfast.schedule"] = schedule.name
        spec.attributes["holdfast.tick"] = now.isoformat().replace("+00:00", "Z")
        if schedule.no_overlap:
            spec.dedup_key, spec.dedup_scope = f"holdfast.schedule:{schedule.name}", SCOPE_DONE
        return self._add(schedule.queue, spec)

    def _next(self, timing: Any) -> float:
        return self._first_tick(self._starts[from_proto(timing.start_time)], timing)

    def _first_tick(self, start: float, timing: Any) -> float:
        # In whole microseconds, so that rounding cannot repeat a tick.
        times = (start, from_proto(timing.every), self._state.now)
        first, every, now = (round(time * 1e6) for time in times)
        return (first + max((now - first) // every + 1, 0) * every) / 1e6 if every else ENDLESS

    def _schedules(self) -> list[Any]:
        found = [one for queue in self._state.queues.values() for one in queue.schedules.values()]
        return sorted(found, key=lambda schedule: (schedule.queue, schedule.name))

    def _find(self, request: Any) -> Any:
        queue = self._state.queues.get(request.queue)
        if queue is None or request.name not in queue.schedules:
            raise HoldfastError(
                "There is no such schedule.",
                reason="SCHEDULE_NOT_FOUND",
                code="NOT_FOUND",
                outcome_known=True,
            )
        return queue.schedules[request.name]

    def _describe(self, schedule: Any) -> dict[str, Any]:
        fields = {field.name: value for field, value in schedule.ListFields()}
        if not schedule.paused and not schedule.timing.cron:
            fields["next_time"] = to_proto(self._next(schedule.timing))
        return fields

    def _PutSchedule(self, request: Any) -> dict[str, Any]:
        key = {"queue": request.queue, "name": request.name}
        new = METHODS["PutSchedule"].response(schedule=key).schedule
        schedule = self._state.queue(request.queue).schedules.setdefault(request.name, new)
        schedule.timing.CopyFrom(request.timing)
        start = from_proto(request.timing.start_time)
        self._starts.setdefault(start, self._state.own_time(start))
        schedule.job.CopyFrom(request.job)
        schedule.missed, schedule.no_overlap = request.missed, request.no_overlap
        return self._GetSchedule(request)

    def _GetSchedule(self, request: Any) -> dict[str, Any]:
        return {"schedule": self._describe(self._find(request))}

    def _ListSchedules(self, request: Any) -> dict[str, Any]:
        found = [one for one in self._schedules() if request.queue in ("", one.queue)]
        return {"schedules": [{**self._describe(one), "job": None} for one in found]}

    def _DeleteSchedule(self, request: Any) -> dict[str, Any]:
        self._find(request)
        del self._state.queues[request.queue].schedules[request.name]
        return {}

    def _PauseSchedule(self, request: Any) -> dict[str, Any]:
        self._find(request).paused = True
        return self._GetSchedule(request)

    def _ResumeSchedule(self, request: Any) -> dict[str, Any]:
        self._find(request).paused = False
        return self._GetSchedule(request)

    def _RunSchedule(self, request: Any) -> dict[str, Any]:
        result = self._run(self._find(request))
        if "error" in result:
            raise from_status(status_pb2.Status(**result["error"]))
        return {"job_id": result["job_id"], "skipped": result["deduplicated"]}

    def _PreviewSchedule(self, request: Any) -> dict[str, Any]:
        first = self._first_tick(from_proto(request.timing.start_time), request.timing)
        every = from_proto(request.timing.every)
        if not every:
            raise not_modelled("the ticks of cron expressions")
        return {"ticks": [{"time": to_proto(first + i * every)} for i in range(request.count or 5)]}
