"""Checks the promises of the .proto files on running nodes.

    run.py texts                  only that the .proto files still say what the tests quote
    run.py HOLDFAST NODES [NAME]  the tests, or those with NAME in theirs, on one node or several

NODES is a number, or "placed": four nodes with three replicas, of which the first keeps no shard.

Prints where each promise is made. Exit status 0: all are kept.
"""

import concurrent.futures
import importlib
import sys
import time
import unittest
from collections.abc import Iterator

from tests.api.contract.texts import Texts

# The first has the test that takes longest.
MODULES = (
    "queue_promises",
    "holdfast_promises",
    "holdfast_job_promises",
    "holdfast_queue_promises",
    "job_promises",
    "settle_promises",
    "failure_promises",
    "group_promises",
    "group_crossing_promises",
    "group_override_promises",
    "group_cap_promises",
    "group_list_promises",
    "complete_promises",
    "child_promises",
    "message_promises",
    "successor_promises",
    "ending_promises",
    "child_crossing_promises",
    "step_promises",
    "wake_promises",
    "dead_letter_promises",
    "edit_promises",
    "log_promises",
    "batch_promises",
    "strict_batch_promises",
    "cancel_promises",
    "order_promises",
    "warning_promises",
    "follow_up_list_promises",
    "limit_promises",
    "history_promises",
    "result_promises",
    "wait_promises",
    "key_promises",
    "history_crossing_promises",
    "enqueue_promises",
    "pending_promises",
    "series_promises",
    "slot_promises",
    "label_promises",
    "typed_promises",
    "late_promises",
    "work_promises",
    "skip_promises",
    "report_promises",
    "admin_promises",
)
# Most tests wait for something: a lease that ends, a job that becomes ready.
PARALLEL = 8


def tests_in(suite: unittest.TestSuite) -> Iterator[unittest.TestCase]:
    """All tests of a suite, at any depth."""
    for test in suite:
        if isinstance(test, unittest.TestSuite):
            yield from tests_in(test)
        else:
            yield test


def load() -> list[unittest.TestCase]:
    loader = unittest.TestLoader()
    return [
        test
        for module in MODULES
        for test in tests_in(
            loader.loadTestsFromModule(importlib.import_module(f"tests.api.contract.{module}"))
        )
    ]


def places(test: unittest.TestCase, texts: Texts) -> list[str]:
    """Where the promises of a test are made, with their words."""
    promises = getattr(getattr(test, test.id().rpartition(".")[2]), "promises", ())
    if not promises:
        raise LookupError("the test quotes no promise")
    return [
        f"{texts.place(promise.element, promise.words)}: {promise.words}" for promise in promises
    ]


def check(test: unittest.TestCase, texts: Texts, run: bool) -> tuple[bool, str]:
    """Whether a test passed, and what to print."""
    begin = time.monotonic()
    try:
        quoted = places(test, texts)
    except LookupError as error:
        return False, f"FAILED  {test.id()}\n        {error}"
    result = unittest.TestResult()
    if run:
        test.run(result)
    passed = result.wasSuccessful() and not result.skipped
    verdict = "ok      " if passed else "FAILED  "
    lines = [verdict + promise for promise in quoted]
    if run:
        lines.append(f"        {test.id()}, {time.monotonic() - begin:.1f} s")
    lines += [trace for _, trace in result.failures + result.errors]
    return passed, "\n".join(lines)


def check_all(tests: list[unittest.TestCase], run: bool) -> int:
    """Prints a line for each promise; returns how many tests failed."""
    texts = Texts()
    failed = 0
    with concurrent.futures.ThreadPoolExecutor(PARALLEL) as threads:
        for passed, line in threads.map(lambda test: check(test, texts, run), tests):
            print(line, flush=True)
            failed += not passed
    print(f"{len(tests)} tests, {failed} failed")
    return failed


def main() -> int:
    if sys.argv[1:] == ["texts"]:
        return int(check_all(load(), run=False) > 0)
    binary, count, *name = sys.argv[1:]
    # The client's stubs are made when these are imported.
    from tests.api.contract.contract import Contract  # pylint: disable=import-outside-toplevel
    from tests.api.contract.nodes import Nodes  # pylint: disable=import-outside-toplevel

    tests = [test for test in load() if not name or name[0] in test.id()]
    is_placed = count == "placed"
    with Nodes(binary, 4, "--replicas=3") if is_placed else Nodes(binary, int(count)) as nodes:
        if is_placed:
            nodes[0].cli("cluster", "placement", "--wait")
            nodes[0].cli("cluster", "drain", 1, "--wait")
        Contract.nodes, Contract.binary = nodes, binary
        failed = check_all(tests, run=True)
        ended = [node for node in nodes.nodes if not node.running()]
        for node in ended:
            print(f"a node has ended:\n{node.log_tail()}")
    return int(failed > 0 or bool(ended))


if __name__ == "__main__":
    sys.exit(main())
