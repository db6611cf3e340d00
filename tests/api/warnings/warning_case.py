"""Assertions about the warnings of calls, which go through the JSON API."""

import json
import unittest
from collections.abc import Callable
from typing import Any

from tests.api.features.feature_node import FeatureNode
from tests.api.http.http_node import JSON

ORDERED: dict[str, Any] = {"group_max_reserved": 1, "group_failure": "GROUP_FAILURE_WAIT"}
YEARLY = {"cron": "@yearly"}


class WarningCase(unittest.TestCase):
    def start(self, **settings: Any) -> None:
        self.node = FeatureNode(self, **settings).wait_ready()
        self.headers = dict(JSON)

    def use_token(self, permissions: str) -> None:
        """Later calls of post() have only these permissions."""
        self.node.text(f"token create admin --data-dir {self.node.data}")
        token = self.node.text(f"token create user --allow {permissions} "
                               f"--data-dir {self.node.data}").strip()
        self.headers["Authorization"] = f"Bearer {token}"

    def post(self, method: str, /, **fields: Any) -> tuple[int, Any]:
        """"Enqueue" is short for "Holdfast/Enqueue". A query may follow."""
        path = f"/v1/{method}" if "/" in method else f"/v1/Holdfast/{method}"
        status, text = self.node.request("POST", path, json.dumps(fields), self.headers)
        return status, json.loads(text)

    def quiet(self, method: str, /, **fields: Any) -> Any:
        status, response = self.post(f"{method}?warnings=error", **fields)
        self.assertEqual((status, response.get("warnings", [])), (200, []), response)
        return response

    def warned(self, code: str, method: str, /, **fields: Any) -> str:
        """Returns the message of the call's only warning."""
        status, response = self.post(method, **fields)
        self.assertEqual(status, 200, response)
        self.assertEqual([each["code"] for each in response.get("warnings", [])], [code])
        return str(response["warnings"][0]["message"])

    def rejected_then_warned(self, code: str, state: Callable[[], object], method: str, /,
                             **fields: Any) -> str:
        """With warnings=error the call leaves `state` as it is, and without it changes it."""
        before = state()
        _, error = self.post(f"{method}?warnings=error", **fields)
        self.assertIn("WARNING_REJECTED", json.dumps(error))
        self.assertIn(f"[{code}]", error["message"])
        self.assertEqual(state(), before)
        message = self.warned(code, method, **fields)
        self.assertNotEqual(state(), before)
        return message

    def failed(self, status: int, reason: str, method: str, /, **fields: Any) -> str:
        """Returns the message of the call's error."""
        actual, error = self.post(method, **fields)
        self.assertEqual(actual, status, error)
        self.assertEqual(error["details"][0]["reason"], reason, error)
        return str(error["message"])

    def guarded(self, code: str, state: Callable[[], object], method: str, /, **fields: Any) -> str:
        """The call changes `state` only if it accepts the code. Returns the guard's message."""
        before = state()
        message = self.failed(409, "WARNING_REJECTED", method, **fields)
        self.assertIn(f"--accept {code}", message)
        self.assertEqual(state(), before)
        status, response = self.post(f"{method}?accept={code}", **fields)
        self.assertEqual((status, response.get("warnings", [])), (200, []), response)
        self.assertNotEqual(state(), before)
        return message

    def jobs_by_state(self, queue: str = "q") -> dict[str, int]:
        counts = self.post("GetQueue", name=queue)[1].get("counts", {})
        return {state: int(counts[state]) for state in ("ready", "delayed", "reserved", "buried")
                if int(counts.get(state, 0))}

    def set_queue(self, name: str = "q", **options: Any) -> Any:
        return self.quiet("UpdateQueue", queue={"name": name, **options})

    def enqueue(self, queue: str = "q", **job: Any) -> str:
        return str(self.quiet("Enqueue", queue=queue, jobs=[job])["results"][0]["job_id"])
