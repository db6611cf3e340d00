"""The body of a task's job, and the way back from it to the task."""

from __future__ import annotations

import importlib
import inspect
import json
import secrets
import sys
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from datetime import datetime, timezone
from typing import Any

from django.utils.timezone import is_naive, make_aware

from .._model._job_fields import JobOptions
from ._framework import base
from ._values import to_json
from ._worker_imports import is_inside, task_packages

_USUAL_PRIORITY = 1024
_TYPES = {"str": str, "int": int, "bool": bool, "list[Any]": list, "dict[str, Any]": dict}


class UnknownTask(LookupError):
    """A job names something that this program does not declare as a task."""


@dataclass(frozen=True)
class Message:
    """token: the random part of the result's id. Times are ISO 8601 with an offset, or empty.

    All jobs of a periodic task have the same message, without enqueued_at.
    """

    module: str
    name: str
    args: list[Any]
    kwargs: dict[str, Any]
    queue_name: str
    priority: int
    run_after: str
    enqueued_at: str
    token: str
    in_outbox: bool

    @classmethod
    def create(cls, task: Any, args: Any, kwargs: Any, in_outbox: bool) -> Message:
        after = task.run_after
        if after is not None and is_naive(after):
            after = make_aware(after)
        return cls(
            module=task.func.__module__,
            name=task.func.__qualname__,
            args=to_json(args),
            kwargs=to_json(kwargs),
            queue_name=task.queue_name,
            priority=int(task.priority),
            run_after="" if after is None else after.isoformat(),
            enqueued_at=datetime.now(timezone.utc).isoformat(),
            token=secrets.token_hex(16),
            in_outbox=in_outbox,
        )

    @classmethod
    def decode(cls, body: bytes) -> Message:
        """Raises a ValueError for any other body. Ignores the fields of later versions."""
        try:
            fields = json.loads(body)
        except RecursionError as error:
            raise ValueError("it is nested too deeply") from error
        for name, kind in cls.__annotations__.items():
            if not isinstance(fields, dict) or not isinstance(fields.get(name), _TYPES[kind]):
                raise ValueError(f"it has no valid field {name!r}")
        return cls(**{name: fields[name] for name in cls.__annotations__})

    def encode(self) -> bytes:
        return json.dumps(vars(self), allow_nan=False, separators=(",", ":")).encode()

    @property
    def path(self) -> str:
        return f"{self.module}.{self.name}"

    def job_options(self, keep_s: float) -> JobOptions:
        return {
            "priority": _USUAL_PRIORITY - self.priority,
            "run_at": self.run_after or None,
            "keep_finished": keep_s,
            "attributes": {"task": self.path},
        }

    def at_tick(self, attributes: Mapping[str, str]) -> Message:
        """A periodic task counts as enqueued at its tick. attributes: those of its job."""
        tick = attributes.get("holdfast.tick", "").replace("Z", "+00:00")
        return self if self.enqueued_at else replace(self, enqueued_at=tick)

    @staticmethod
    def mark(token: str) -> bytes:
        """A part of the body with this token, for the cluster's filters."""
        return f'"token":"{token}","in_outbox":'.encode()

    def result_id(self, job_id: int) -> str:
        """A task in the outbox has no job id yet, so its token stands alone."""
        return self.token if self.in_outbox else f"{job_id}-{self.token}"

    def find_task(self, modules: Iterable[str]) -> Any:
        """An import runs code, so it imports only the apps' `tasks` and what `modules` allows."""
        found: Any = None
        if self.module in sys.modules or is_inside(self.module, task_packages(modules)):
            try:
                found = importlib.import_module(self.module)
            except ImportError as error:
                raise UnknownTask(f"could not import {self.module}: {error}") from error
        for part in self.name.split("."):
            found = inspect.getattr_static(found, part, None)
        if not issubclass(type(found), base.Task):
            raise UnknownTask(
                f"{self.module}.{self.name} is not a task. Declare it with @task, in the "
                "module `tasks` of an app or in one that the option MODULES names"
            )
        return found
