"""The table of handler endings, with the status, the errors and the signals of each row's task."""

import base64
import os
import pathlib
import sys
import unittest

from django.test import override_settings
from endings_tasks import act
from holdfast_queue.django._message import Message
from settings import backend

from tests.clients import handler_endings
from tests.clients.stage import Json, Stage, data_of

# For each outcome: the task's status, and the number of its errors.
EXPECTED = {
    "done": ("SUCCESSFUL", 0), "done+1": ("SUCCESSFUL", 0),
    "buried": ("FAILED", 1), "cancelled": ("FAILED", 1),
    "failed": ("READY", 1), "retried_later": ("READY", 1),
    "timed_out": ("READY", 1), "refused": ("READY", 1),
    "returned": ("READY", 0), "snoozed": ("READY", 0),
}


def spec(data: Json) -> Json:
    body = Message.create(act, [], data, in_outbox=False).encode()
    return {"body": base64.b64encode(body).decode()}


class EndingsTest(unittest.TestCase):
    def test_each_row_has_its_outcome_status_and_signals(self) -> None:
        command = [sys.executable, str(pathlib.Path(__file__).with_name("endings_worker.py"))]
        subject = handler_endings.Subject("django", command, spec=spec, verify=self.verify)
        handler_endings.check(os.environ["HOLDFAST_BINARY"], subject)

    def verify(self, stage: Stage, row: handler_endings.Ending, job_id: int) -> None:
        result_id = f"{job_id}-{data_of(stage.job(job_id))['token']}"
        with override_settings(TASKS={"default": backend(ENDPOINTS=stage.leader().address)}):
            result = act.get_result(result_id)
        signals = [event["status"] for program in stage.programs for event in program.events
                   if event.get("id") == result_id]
        with self.subTest(str(row)):
            self.assertEqual((result.status, len(result.errors)), EXPECTED[row.outcome])
            was_ended_by_worker = result.is_finished and row.outcome != "cancelled"
            self.assertEqual(signals, ["RUNNING"] + [result.status] * was_ended_by_worker)
            if result.status == "SUCCESSFUL":
                expected = None if "skip" in row.handler else result.kwargs["n"]
                self.assertEqual(result.return_value, expected)
