"""A node that may push only to 127.0.0.1."""

import base64
import json
import pathlib

from tests.api.http import http_node
from tests.harness.process import ProcessFailed
from tests.harness.wait import wait_until


def encoded(body):
    return base64.b64encode(body).decode()


class Node(http_node.Node):
    def __init__(self, test, **settings):
        super().__init__(test, **{"push_allow": "only,127.0.0.1", **settings})

    def push(self, method, **fields):
        status, text = self.request("POST", f"/v1/Push/{method}", json.dumps(fields).encode(),
                                    http_node.JSON)
        self._test.assertEqual(status, 200, text)
        return json.loads(text)

    def subscribe(self, queue, *urls, attempts=1, **settings):
        """Replaces the subscribers, and returns the secret. A failure is retried after 10 ms."""
        retry = {"max_attempts": attempts, "backoff_min": "0.01s", "backoff_max": "0.01s"}
        self.call("UpdateQueue", queue={"name": queue, "retry_policy": retry},
                  update_mask="retryPolicy")
        subscribers = [{"url": url} if isinstance(url, str) else url for url in urls]
        settings = {"subscribers": subscribers, "timeout": "600s", **settings}
        accepted = "subscriber_removed,secret_shared,work_queue_becomes_topic"
        return self.push(f"UpdatePush?accept={accepted}", queue=queue,
                         settings=settings)["settings"]["secrets"][0]["secret"]

    def enqueue(self, queue, body=b"{}", **job):
        return self.call("Enqueue", queue=queue,
                         jobs=[{"body": encoded(body), **job}])["results"][0]["job_id"]

    def counts(self, queue):
        """The jobs of the queue, for each state that has any."""
        found = self.ask("queue", "get", queue)["counts"]
        return {state: int(found[state]) for state in ("ready", "delayed", "reserved", "buried")
                if int(found[state])}

    def wait_empty(self, queue):
        self.wait_until(lambda: not self.counts(queue), f"{queue} to be empty",
                        ignore=ProcessFailed)

    def statuses(self, job):
        return self.push("GetPushStatus", job_id=job)["statuses"]

    def outcomes(self, queue):
        """Enqueues a job that gets buried. Returns each subscriber's status code or message."""
        job = self.enqueue(queue)
        self.wait_until(lambda: self.counts(queue) == {"buried": 1})
        return [each.get("status_code") or each["message"] for each in self.statuses(job)]

    def threads(self):
        tasks = pathlib.Path(f"/proc/{self.pid}/task")
        return wait_until(lambda: [path.read_text().strip() for path in tasks.glob("*/comm")],
                          ignore=OSError)  # A thread may end meanwhile.
