"""A node that is called through its JSON API, which has every service, and all that it stores."""

import glob
import hashlib
import http.client
import json
import time
from typing import Any

from tests.harness import ports
from tests.harness.node import Node
from tests.harness.process import StrPath
from tests.harness.wait import PATIENCE_S

_STATES = ("READY", "DELAYED", "RESERVED", "BURIED")
# A node derives these from the time of the call, or from its own observations.
_NOT_STORED = ("activity", "last_use_time", "lease_remaining", "oldest_ready_age")
_BODY_CHARS_MAX = 100


class Refused(Exception):
    """The node answered with an error. The message is its answer."""


class JsonNode(Node):
    def __init__(self, binary: str, data: StrPath, env: dict[str, str] | None = None) -> None:
        self.admin_token = ""
        super().__init__(binary, env=env, data_dir=data, shards=2, max_body_bytes="8MiB",
                         listen_http=ports.ANY_PORT, listen_beanstalk=ports.ANY_PORT)

    def fetch(self, path: str, body: str | None = None, token: str = "") -> str:
        connection = http.client.HTTPConnection(self.ports()["http"], timeout=PATIENCE_S)
        try:
            connection.request("GET" if body is None else "POST", path, body, {
                "Content-Type": "application/json",
                "Authorization": f"Bearer {token or self.admin_token}"})
            response = connection.getresponse()
            text = response.read().decode()
        finally:
            connection.close()
        if response.status != 200:
            raise Refused(f"{path}: {text}")
        return text

    def call(self, method: str, /, *, token: str = "", **request: Any) -> Any:
        """`method` is SERVICE/METHOD, or a method of the service Holdfast."""
        path = f"/v1/{method}" if "/" in method else f"/v1/Holdfast/{method}"
        return json.loads(self.fetch(path, json.dumps(request), token))

    def contents(self) -> dict[str, Any]:
        """Returns everything that the API shows of the stored state. Jobs are in their order."""
        queues = self._list("ListQueues", "queues")
        contents = {
            "defaults": self.call("GetQueueDefaults"),
            "queues": {queue["name"]: queue for queue in queues},
            "jobs": {queue["name"]: self._jobs(queue["name"]) for queue in queues},
            "schedules": self._list("Schedules/ListSchedules", "schedules"),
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
        return {key: _stored(item, key) for key, item in value.items() if key not in _NOT_STORED}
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
