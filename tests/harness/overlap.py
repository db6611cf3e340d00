"""Runs the tests of a file side by side. It suits tests that mostly wait for their own nodes."""

import concurrent.futures
import io
import multiprocessing
import sys
import unittest
from collections.abc import Iterator
from typing import NoReturn

# The processes inherit this list, because a test cannot always be pickled.
_groups: list[unittest.TestSuite] = []


def _tests_in(suite: unittest.TestSuite) -> Iterator[unittest.TestCase]:
    for test in suite:
        if isinstance(test, unittest.TestSuite):
            yield from _tests_in(test)
        else:
            yield test


def _group_of(test: unittest.TestCase) -> object:
    """The tests of a class with its own setUpClass share what that starts."""
    owner = next(base for base in type(test).__mro__ if "setUpClass" in vars(base))
    return test.id() if owner is unittest.TestCase else type(test)


def _run_group(number: int) -> tuple[bool, str]:
    report = io.StringIO()
    result = unittest.TextTestRunner(report).run(_groups[number])
    return result.wasSuccessful(), report.getvalue()


class _Runner(unittest.TextTestRunner):
    at_once = 0

    def run(self, test: unittest.TestSuite | unittest.TestCase) -> NoReturn:
        groups: dict[object, unittest.TestSuite] = {}
        for one in _tests_in(unittest.TestSuite([test])):
            groups.setdefault(_group_of(one), unittest.TestSuite()).addTest(one)
        _groups.extend(groups.values())
        failed = 0
        context = multiprocessing.get_context("fork")
        with concurrent.futures.ProcessPoolExecutor(self.at_once, context) as pool:
            for passed, report in pool.map(_run_group, range(len(_groups))):
                print(report, flush=True)
                failed += not passed
        print(f"{failed} of {len(_groups)} groups of tests failed")
        sys.exit(1 if failed or not _groups else 0)


def main(at_once: int = 3) -> None:
    """Replaces unittest.main(). The file must not start a node or a thread before this call."""
    _Runner.at_once = at_once
    unittest.main(testRunner=_Runner)
