"""The goal of tests/bench/neighbours."""

import unittest

from tests.bench.neighbour_samples import CONTROL, Figures, figures_of, verdict


def place(p99: float, cycles: int = 2000, refused: int = 0) -> Figures:
    return {"p99": p99, "cycles": cycles, "refused": refused}


def word(same: Figures, other: Figures, control: Figures) -> str:
    return verdict({"same shard": same, "other shard": other, CONTROL: control}).split(",")[0]


class GoalTest(unittest.TestCase):
    def test_the_slower_place_must_stay_under_100_ms_whatever_the_control(self) -> None:
        self.assertEqual(word(place(99), place(99), place(10)), "met")
        self.assertEqual(word(place(100), place(1), place(200)), "MISSED")
        self.assertEqual(word(place(1), place(100), place(10)), "MISSED")

    def test_each_place_needs_2000_cycles(self) -> None:
        self.assertEqual(word(place(1, cycles=1999), place(1), place(1)), "NOT JUDGED")
        self.assertEqual(word(place(1), place(1), place(1, cycles=1999)), "NOT JUDGED")

    def test_a_refused_call_misses_the_goal(self) -> None:
        self.assertEqual(word(place(1, refused=1), place(1), place(1)), "MISSED")

    def test_the_p99_of_2000_cycles_is_the_twentieth_worst(self) -> None:
        figures = figures_of([(float(ms), ms == 7) for ms in range(2000, 0, -1)])
        self.assertEqual(figures, {"p50": 1000.5, "p99": 1981, "worst": 2000, "cycles": 2000,
                                   "refused": 1})


if __name__ == "__main__":
    unittest.main()
