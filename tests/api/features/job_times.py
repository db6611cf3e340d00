"""The times in jobs of the JSON API, in seconds since 1970, and the bound of a rate limit."""

import datetime
import math
from collections.abc import Iterable
from typing import Any

ALLOWANCE_S = 0.05
LEASE_S = 3600


def seconds(timestamp: str) -> float:
    return datetime.datetime.fromisoformat(timestamp).timestamp()


def tick_time(job: Any) -> float:
    return seconds(job["attributes"]["holdfast.tick"])


def hand_out_time(job: Any) -> float:
    """The job must have been reserved for LEASE_S."""
    return seconds(job["lease_expire_time"]) - LEASE_S


def excess(times: Iterable[float], rate: float, burst: int) -> float:
    """Hand-outs beyond burst + rate * (t + 50 ms) in the worst span t. At most 0 if it held."""
    ordered = sorted(times)
    lowest, worst = math.inf, -math.inf
    for count, time in enumerate(ordered):
        ahead = count - rate * (time - ordered[0])
        lowest = min(lowest, ahead)
        worst = max(worst, ahead - lowest + 1)
    rounding_s = 1e-6
    return worst - burst - rate * (ALLOWANCE_S + rounding_s)
