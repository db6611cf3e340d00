"""A node that is called through its JSON API, which has every service, and all that it stores."""

import glob
import hashlib
import json
import pathlib
import time
from typing import Any

from tests.data import receiver
from tests.harness import ports
from tests.harness.node import Node

_STATES = ("READY", "DELAYED", "RESERVED", "BURIED", "FINISHED")
# A node derives these from the time of the call, or from its own observations.
_NOT_STORED = ("activity", "last_use_time", "lease_remaining", "oldest_ready_age")
_BODY_CHARS_MAX = 100
# The recorded SQS keys are derived from it.
_SQS_KEY = bytes(range(32)).hex()


class Refused(Exception):
    """The node answered with an error. The message is its answer."""


class JsonNode(Node):
    """It keeps its data in `data`, and writes its SQS key beside that folder."""

    def __init__(self, binary: str, data: pathlib.Path, env: dict[str, str] | None = None,
                 **settings: Any) -> None:
        self.admin_token = ""
        key_file = data.with_name(f"{data.name}.key")
        key_file.write_text(_SQS_KEY + "\n")
        super().__init__(binary, env=env, data_dir=data, max_body_bytes="8MiB",
                         listen_http=ports.ANY_PORT, listen_beanstalk=ports.ANY_PORT,
                         listen_sqs=ports.ANY_PORT, sqs_key_file=key_file,
                         push_allow=f"only,{receiver.HOST}", **settings)

    def now(self) -> float:
        """Returns the time of the node's wall clock."""
        return time.time() + int(self.env.get("FAKETIME", 0))

    def send(self, port: str, method: str, path: str, body: str | None,
             headers: dict[str, str]) -> str:
        status, text = self.request(method, path, body,
                                    {"Content-Type": "application/json"} | headers, port)
        if status not in (200, 201):
            raise Refused(f"{path}: {status} {text}")
        return text

    def fetch(self, path: str, body: str | None = None, token: str = "") -> str:
        return self.send("http", "GET" if body is None else "POST", path, body,
                         {"Authorization": f"Bearer {token or self.admin_token}"})

    def call(self, method: str, /, *, token: str = "", **request: Any) -> Any:
        """`method` is SERVICE/METHOD, or a method of the service Holdfast."""
        path = f"/v1/{method}" if "/" in method else f"/v1/Holdfast/{method}"
        return json.loads(self.fetch(path, json.dumps(request), token))

    def contents(self) -> dict[str, Any]:
        """Returns everything that the API shows of the stored state. Jobs are in their order."""
        queues = {queue["name"]: queue for queue in self._list("ListQueues", "queues")}
        jobs = {name: self._jobs(name) for name in queues}
        pushing = [name for name, queue in queues.items() if queue["pushes"]]
        schedules = self._list("Schedules/ListSchedules", "schedules")
        contents = {
            "defaults": self.call("GetQueueDefaults"),
            "queues": queues,
            "jobs": jobs,
            "steps": {job["id"]: self.call("ListSteps", job_id=job["id"])["steps"]
                      for name in queues for job in jobs[name] if job.get("step_count")},
            "groups": {name: self._list("ListGroups", "groups", queue=name)
                       for name, queue in queues.items() if queue["counts"]["groups"] != "0"},
            "batches": self._list("ListBatches", "batches"),
            "pushes": {name: self.call("Push/GetPush", queue=name, show_secrets=True)
                       for name in pushing},
            "statuses": {name: [self.call("Push/GetPushStatus", job_id=job["id"])
                                for job in jobs[name]] for name in pushing},
            "schedules": [self.call("Schedules/GetSchedule", queue=schedule["queue"],
                                    name=schedule["name"])["schedule"] for schedule in schedules],
            "tasks": self._list("Manage/ListTasks", "tasks"),
            "tokens": self._list("Tokens/ListTokens", "tokens"),
        }
        return dict(_stored(contents))

    def _jobs(self, queue: str) -> list[Any]:
        return [job for state in _STATES for job in self._list(
            "ListJobs", "jobs", queue=queue, state=f"JOB_STATE_{state}", view="JOB_VIEW_FULL")]

    def _list(self, method: str, field: str, **request: Any) -> list[Any]:
        page = self.call(method, **request)
        items = list(page.get(field, []))
        while page.get("next_page_token"):
            page = self.call(method, **request, page_token=page["next_page_token"])
            items += page.get(field, [])
        return items


def _stored(value: Any, name: str = "") -> Any:
    if isinstance(value, dict):
        # A hold moves a push's due_time, and only the leader's memory has the hold.
        is_held = "hold_end_time" in value.get("activity", ())
        return {key: _stored(item, key) for key, item in value.items()
                if key not in _NOT_STORED and not (is_held and key == "due_time")}
    if isinstance(value, list):
        return [_stored(item) for item in value]
    if name == "body" and len(value) > _BODY_CHARS_MAX:
        return "sha256:" + hashlib.sha256(value.encode()).hexdigest()
    return value


def clock_at(unix_seconds: float) -> dict[str, str]:
    """Returns the environment of a process whose wall clock shows this time now."""
    [library] = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
    return {"LD_PRELOAD": library, "FAKETIME": f"{round(unix_seconds - time.time()):+}",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1"}
