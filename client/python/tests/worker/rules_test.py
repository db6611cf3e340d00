"""The rules that all libraries share, by the cases in client/rules/."""

from __future__ import annotations

import pathlib
import sys
import unittest
from unittest import mock

from holdfast_queue import RetryPolicy
from holdfast_queue._job import _step_names
from holdfast_queue._job._outcomes import Backoff
from holdfast_queue._job._writes import classify
from holdfast_queue._model._protocol import messages
from holdfast_queue._model._retry_policy import policy_from_proto
from holdfast_queue._worker import _policies
from holdfast_queue._worker._policies import Policies, Retries

RULES = pathlib.Path(__file__).absolute().parents[3] / "rules"


def cases(file: str, kind: str) -> list[list[str]]:
    text = (RULES / file).read_text(encoding="utf-8").replace("~", "x" * 100)
    rows = [line.split(" | ")[1:] for line in text.splitlines() if line.startswith(f"{kind} | ")]
    assert rows, f"{file} has no case of the kind {kind}"
    return rows


class RulesTest(unittest.TestCase):
    def test_the_servers_wait(self) -> None:
        for row in cases("retries.txt", "wait"):
            first, longest, percent, failures, wait = map(int, row)
            policy = messages.RetryPolicy(
                backoff_min={"seconds": first},
                backoff_max={"seconds": longest},
                multiplier_percent=percent,
            )
            retries = Retries(policy_from_proto(policy), Backoff(), server_decides=True)
            self.assertAlmostEqual(retries.wait(failures), wait, msg=row)

    def test_the_workers_wait(self) -> None:
        for failures, wait in cases("retries.txt", "own"):
            retries = Retries(None, Backoff(), server_decides=False)
            self.assertEqual(retries.wait(int(failures)), int(wait))

    def test_the_last_attempt(self) -> None:
        for *numbers, is_last in cases("retries.txt", "last"):
            limit, own, failures, losses = map(int, numbers)
            retries = Retries(RetryPolicy(limit), Backoff(chosen_attempts=own), server_decides=True)
            self.assertEqual(retries.is_last(failures, losses), is_last == "yes", numbers)

    def test_whose_policy_applies(self) -> None:
        for row in cases("retries.txt", "decides"):
            limit, first, is_default, chosen, who = row
            calls = mock.Mock()
            calls.call.return_value = messages.Queue(
                retry_policy={"max_attempts": int(limit), "backoff_min": {"seconds": int(first)}},
                retry_policy_is_default=is_default == "yes",
            )
            policies = Policies(calls, Backoff(chosen=chosen == "yes"))
            self.assertEqual(policies.of("q").server_decides, who == "server", row)

    def test_how_long_a_policy_is_kept(self) -> None:
        self.assertEqual(_policies._POLICY_S, int(dict(cases("retries.txt", "cache"))["python"]))

    def test_automatic_names(self) -> None:
        for wanted, given in cases("steps.txt", "names"):
            names = _step_names.Names(mock.MagicMock())
            claimed = [names.claim(names.automatic(name)) for name in wanted.split()]
            self.assertEqual(claimed, given.split())

    def test_step_keys(self) -> None:
        for base, name, key in cases("steps.txt", "key"):
            self.assertEqual(_step_names._below(base, name), key)

    def test_kick_commands(self) -> None:
        for name, command in cases("steps.txt", "kick"):
            self.assertEqual(_step_names.kick_command(7, name), command)

    def test_statements(self) -> None:
        for writes, statement in cases("sql.txt", "sql"):
            self.assertEqual(classify(statement).name, writes, statement)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
