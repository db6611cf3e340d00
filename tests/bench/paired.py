"""Compares two builds from measurements that were made in pairs."""

import random
import statistics
from collections.abc import Callable
from typing import TypeVar

_RESAMPLES = 2000
_Result = TypeVar("_Result")


def take_turns(
    old: Callable[[], _Result], new: Callable[[], _Result], rounds: int
) -> list[tuple[_Result, _Result]]:
    """Measures (old, new) in each round. Each goes first in every second round."""
    pairs = []
    for number in range(rounds):
        if number % 2:
            of_new = new()
            pairs.append((old(), of_new))
        else:
            pairs.append((old(), new()))
    return pairs


def ratio_with_interval(pairs: list[tuple[float, float]]) -> tuple[float, float, float]:
    """The geometric mean of new / old over (old, new), and its 95 % bootstrap interval."""
    ratios = [new / old for old, new in pairs]
    draw = random.Random(1)
    means = [
        statistics.geometric_mean(draw.choices(ratios, k=len(ratios))) for _ in range(_RESAMPLES)
    ]
    cuts = statistics.quantiles(means, n=40)
    return statistics.geometric_mean(ratios), cuts[0], cuts[-1]
