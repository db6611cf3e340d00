"""The parts of a Flow that take long to load.

A producer never needs them, so Flow imports this module on demand. A worker imports it at its
start, because a handler may be unable to read the library's files.
"""

from ._caught import Caught, Failure
from ._endings import Ending
from ._journal import Journal
from ._losers import Losers
from ._paths import Paths
from ._reentry import Reentry
from ._scheduler import Scheduler
from ._step_runner import StepRunner

__all__ = [
    "Caught",
    "Ending",
    "Failure",
    "Journal",
    "Losers",
    "Paths",
    "Reentry",
    "Scheduler",
    "StepRunner",
]
