"""Compares two builds from measurements that were made in pairs."""

import random
import statistics

_RESAMPLES = 2000


def ratio_with_interval(pairs: list[tuple[float, float]]) -> tuple[float, float, float]:
    """The geometric mean of new / old over (old, new), and its 95 % bootstrap interval."""
    ratios = [new / old for old, new in pairs]
    draw = random.Random(1)
    means = [
        statistics.geometric_mean(draw.choices(ratios, k=len(ratios))) for _ in range(_RESAMPLES)
    ]
    cuts = statistics.quantiles(means, n=40)
    return statistics.geometric_mean(ratios), cuts[0], cuts[-1]
