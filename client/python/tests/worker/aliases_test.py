"""Handlers whose annotations are aliases: aliases_test.py HOLDFAST"""

import sys
import unittest
from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path
from typing import Annotated, Any, Optional, TypeVar

from node_case import PATIENCE_S, NodeTest, main
from typing_extensions import TypeAliasType

from holdfast_queue import Job

T = TypeVar("T")
STATEMENTS = """
type MyJob = Job[Order]
type Of[X] = Job[X]
type Again = Of[Order]
type Hidden = Job[NotImported]
"""


@dataclass
class Order:
    file: Path
    within: timedelta


ORDER = Order(Path("/orders/7.pdf"), timedelta(days=1, seconds=2.5))


class AliasesTest(NodeTest):
    def check(self, annotation: Any, *, many: bool = False) -> None:
        seen = []

        def handle(job: annotation) -> None:
            seen.append((job[0] if many else job).data)

        self.queue += "x"
        worker = self.worker(max_attempts=1)
        (worker.jobs(self.queue, max_jobs=1) if many else worker.job(self.queue))(handle)
        with worker:
            self.hf.enqueue_and_wait(self.queue, ORDER, timeout=PATIENCE_S)
        self.assertEqual(seen, [ORDER], annotation)

    def test_an_alias_stands_for_its_job(self) -> None:
        one = TypeAliasType("one", Annotated[Job[Order], "note"])
        self.check(Optional[one])
        self.check(list[one], many=True)
        self.check(TypeAliasType("several", list[Job[T]], type_params=(T,))[Order], many=True)

    @unittest.skipIf(sys.version_info < (3, 12), "the statement `type` needs Python 3.12")
    def test_type_statements(self) -> None:
        names: dict[str, Any] = {"Job": Job, "Order": Order}
        exec(STATEMENTS, names)
        for annotation in (names["MyJob"], names["Of"][Order], names["Again"]):
            self.check(annotation)

        hidden = names["Hidden"]

        def handle(job: hidden) -> None:
            pass

        with self.assertWarnsRegex(UserWarning, "NotImported") as warned:
            self.worker().job(self.queue)(handle)
        self.assertEqual(warned.filename, __file__)


if __name__ == "__main__":
    main()
