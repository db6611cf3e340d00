"""What the tests of warnings share."""

from __future__ import annotations

import logging
import re
import signal
import unittest
from typing import Any

from node_case import NodeTest, wait_until


class Logged(logging.Handler):
    """The warnings that the library logs during a test."""

    def __init__(self, test: unittest.TestCase) -> None:
        super().__init__()
        self.lines: list[str] = []
        logging.getLogger("holdfast_queue").addHandler(self)
        test.addCleanup(logging.getLogger("holdfast_queue").removeHandler, self)

    def emit(self, record: logging.LogRecord) -> None:
        if record.getMessage().startswith("warning: "):
            self.lines.append(record.getMessage())

    @property
    def codes(self) -> list[str]:
        return re.findall(r"\[(\w+)\]$", "\n".join(self.lines), re.MULTILINE)


class WarningsTest(NodeTest):
    def setUp(self) -> None:
        super().setUp()
        self.logged = Logged(self)
        # Otherwise a slow test would get no_signal_handler.
        self.addCleanup(signal.signal, signal.SIGTERM, signal.getsignal(signal.SIGTERM))
        signal.signal(signal.SIGTERM, signal.default_int_handler)

    def expect_codes(self, *codes: str) -> None:
        self.assertEqual(self.logged.codes, list(codes), self.logged.lines)

    def attempt(self, handler: Any, ending: str = "done", **options: Any) -> None:
        """Runs one job with a new worker. Its attempt must have this ending."""
        self.events.clear()
        worker = self.work(handler, **options)
        self.hf.enqueue(self.queue, 1)
        self.assertEqual(wait_until(self.kinds)[0], ending, self.events)
        worker.close()
        self.hf.purge_queue(self.queue)
