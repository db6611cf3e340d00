"""Keeps the module names under which classes were released, such as holdfast_queue._errors.

Pickles, stack traces and Django's failure records contain these names, and other versions of the
library import them. If you move one of these modules, change only the right side of its row.
"""

import inspect
import sys

from ._client._client import Client
from ._job._job import Job, JobError
from ._model._protocol import PACKAGE
from ._worker._worker import Worker

_MODULES = {
    "_attributes": "_model._attributes",
    "_codecs": "_model._codecs",
    "_errors": "_model._errors",
    "_events": "_model._events",
    "_job_rules": "_model._job_rules",
    "_matches": "_model._matches",
    "_option_kinds": "_model._option_kinds",
    "_option_table": "_model._option_table",
    "_queue_counts": "_model._queue_counts",
    "_retry_policy": "_model._retry_policy",
    "_specs": "_model._specs",
    "_tasks": "_model._tasks",
    "_workflow_info": "_model._workflow_info",
    "_enqueue_stream": "_transport._enqueue_stream",
    "_durable": "_job._durable",
    "_failures": "_job._failures",
    "_follow_ups": "_job._follow_ups",
    "_job_info": "_job._job_info",
    "_outcomes": "_job._outcomes",
    "_progress": "_job._progress",
    "_step_rows": "_job._step_rows",
    "_tracing": "_job._tracing",
    "_aio": "_client._aio",
    "_batch": "_client._batch",
    "_group_commands": "_client._groups",
    "_push_commands": "_client._push",
    "_schedule_commands": "_client._schedules",
    "_wait_errors": "_client._wait_errors",
    "_options": "_worker._options",
    "_processes": "_worker._processes",
    "_fake": "_testing._fake",
    "_temporary_node": "_testing._temporary_node",
    "_test_clock": "_testing._test_clock",
}
# Their layers have taken the names of their modules.
_IN_LAYERS: dict[type, str] = {Client: "_client", Job: "_job", JobError: "_job", Worker: "_worker"}


def keep_released_names() -> None:
    """Call it once, after all layers are imported."""
    for released, current in _MODULES.items():
        module = sys.modules[f"{PACKAGE}.{released}"] = sys.modules[f"{PACKAGE}.{current}"]
        for value in vars(module).values():
            if inspect.isclass(value) and value.__module__ == module.__name__:
                _rename(value, released)
    for kind, layer in _IN_LAYERS.items():
        setattr(sys.modules[f"{PACKAGE}.{layer}"], kind.__name__, kind)
    # The other three are never stored, and `inspect` needs their real modules.
    _rename(JobError, "_job")


def _rename(kind: type, module: str) -> None:
    # Python 3.13 drops the line number with the old module, but inspect.getsource needs it.
    line = vars(kind).get("__firstlineno__")
    kind.__module__ = f"{PACKAGE}.{module}"
    if line is not None:
        type.__setattr__(kind, "__firstlineno__", line)
