"""Pins the model to outcomes that follow from the guide, and checks what the generator covers."""

import json
import unittest

from tests.clients.workflows.compare import SEEDS_IN_CI, workflows_of
from tests.clients.workflows.generator import Dialect
from tests.clients.workflows.model import Message, Op, Undecided, predict


def op(kind: str, name: str = "", **fields: object) -> Op:
    return {"op": kind, "name": name, **fields}


def nap(hours: int) -> list[Op]:
    return [op("sleep", hours=hours), op("step", f"s{hours}")]


def first(*sources: Op) -> list[Op]:
    return [*(op("start", source=one) for one in sources),
            op("first", handles=[one["name"] for one in sources])]


class Model(unittest.TestCase):
    def test_sleeps_overlap(self) -> None:
        self.assertEqual(predict("w", [op("all", branches=[nap(3), nap(1)])]),
                         ([(1, "w s1 "), (3, "w s3 ")], "s3()+s1()", 3))

    def test_caught_step_runs_once(self) -> None:
        body = [op("try", body=[op("step", "card", fails=1)], catch=nap(2))]
        self.assertEqual(predict("w", body).effects, [(0, "w card "), (2, "w s2 declined:card")])

    def test_return_cancels_the_loser(self) -> None:
        body = first(op("call", "slow", body=nap(5)), op("call", "fast", body=nap(2)))
        self.assertEqual(predict("w", body), ([(2, "w/fast s2 ")], "fast", 2))

    def test_timeout_stops_descendants(self) -> None:
        call = op("call", "a", timeout=2, body=[op("call", "b", body=nap(3))])
        self.assertEqual(predict("w", [op("try", body=[call], catch=[])]), ([], "timeout", 2))

    def test_window_slides(self) -> None:
        body = [op("map", "m", concurrency=2, bodies=[nap(5), nap(1), nap(2)])]
        self.assertEqual([one.hour for one in predict("w", body).effects], [1, 3, 5])

    def test_timed_out_receive_takes_no_message(self) -> None:
        receive = op("receive", message="paid")
        body = [op("try", body=[receive | {"timeout": 1}], catch=[receive])]
        messages = [Message(4, "paid", "one"), Message(5, "paid", "two")]
        self.assertEqual(predict("w", body, messages), ([], "one", 4))

    def test_ties_and_endless_waits_are_undecided(self) -> None:
        grandchild = op("start", source=op("call", "g", body=nap(2)))
        for body in (first(op("timer", "t", hours=2), op("call", "c", body=nap(2))),
                     [op("call", "c", timeout=2, body=nap(2) + nap(1))],
                     [op("call", "c", timeout=2, body=[op("call", "g", timeout=2, body=nap(7))]),
                      *nap(1)],
                     [*first(op("call", "c", body=[grandchild, *nap(9)]), op("timer", hours=1)),
                      *nap(1), op("call", "late", body=[])],
                     [op("receive", message="never")]):
            with self.subTest(body), self.assertRaises(Undecided):
                predict("w", body)

    def test_seeds_of_ci_use_every_operation(self) -> None:
        text = json.dumps([one.body for one in workflows_of(range(SEEDS_IN_CI), Dialect())])
        for word in ("map", "timer", "receive", "all", "bury", "crash", "first", "cancel", "any",
                     "race", "duel", "restart", "attempts", "timeout", "concurrency", "unnamed"):
            self.assertTrue(f'"{word}"' in text, word)


if __name__ == "__main__":
    unittest.main()
