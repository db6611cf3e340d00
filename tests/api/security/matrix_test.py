"""Calls every method of every protocol as every kind of caller, and compares with matrix.md."""

import base64
import contextlib
import functools
import json
import os
import pathlib
import ssl
import unittest
from collections.abc import Callable
from typing import Any

import grpc

from tests.api.http.http_node import JSON
from tests.api.security.secured import METHODS, SecuredNode
from tests.api.tls.tls_node import InFolder, holdfast, run, trusting
from tests.harness.wait import wait_until

GOLDEN = pathlib.Path("tests/api/security/matrix.md").resolve()
HEAD = """# Answers by caller

`matrix_test.py` generates this table from a node with TLS and `--auth required`. Requests name the
queue `mail` and its jobs. *other* has all four permissions for `other.*`, and *enqueue* to *manage*
have that one permission for `mail`. *foreign* has a certificate from another CA, and *stranger* is
a node of another cluster with the same CA.

| answer | meaning |
| --- | --- |
| yes | the request passed the checks. Lists leave out everything that the caller may not inspect |
| 401, 403, 404 | not authenticated, not permitted, not found |
| tls | the handshake failed |

"""
OUTSIDERS = ["none", "wrong", "revoked", "expired", "foreign", "stranger"]
NODE_SERVICES = ("Peer/", "Bootstrap/", "Report/", "NodeWorkers/", "NodeQueues/", "NodeBackup/",
                 "NodeSupport/")
CODES = {16: "401", 7: "403", 5: "404"}
WORDS = {"NOT_AUTHENTICATED": "401", "NOT_PERMITTED": "403", "NOT_FOUND": "404"}
# These change only the connection.
LOCAL_COMMANDS = ["use mail", "watch mail", "ignore a", "list-tube-used", "list-tubes-watched"]
COMMANDS = ["put 0 0 60 1\r\nx", "reserve", "reserve-with-timeout 0", "reserve-job ID", "delete ID",
            "release ID 0 0", "bury ID 0", "touch ID", "peek ID", "peek-ready", "peek-delayed",
            "peek-buried", "kick 1", "kick-job ID", "pause-tube mail 0", "stats-job ID",
            "stats-tube mail", "stats", "list-tubes"]
# Their fields besides the queue.
FIXED_REQUESTS: dict[str, dict[str, Any]] = {
    "Manage/Why": {},
    "Holdfast/UpdateGroup": {"group": "tenant", "overrides": {"max_reserved": 1}},
    "Push/PutSubscriber": {"subscriber": {"queue": "copies"}},
    "Push/DeleteSubscriber": {"name": "nobody"}}
# Their fields besides the lease.
LEASE_REQUESTS: dict[str, dict[str, Any]] = {
    "Holdfast/AddSteps": {"steps": [{"kind": "STEP_KIND_VALUE", "name": "a"}]},
    "Holdfast/Complete": {}}


def answer_in(response: Any) -> str:
    """Looks for the refusal of one item."""
    items = response.get("results", response.get("acknowledgements")) or [{}]
    return CODES.get(items[0].get("error", {}).get("code"), "yes")


class Matrix(InFolder):
    maxDiff = None

    def setUp(self) -> None:
        super().setUp()
        node = self.node = SecuredNode(self).with_admin()
        # The same queue serves the methods of workers and those of topics.
        node.admin.accepted_guards = ["work_queue_becomes_topic"]
        kinds = ["enqueue", "work", "inspect", "manage"]
        self.tokens = {
            "none": "", "wrong": "hf_" + "0" * 64, "revoked": node.token("revoked", "admin"),
            "expired": node.token("expired", "admin", lifetime="1s"), "foreign": "", "stranger": "",
            "other": node.token("other", ",".join(f"{kind}:other.*" for kind in kinds)),
            **{kind: node.token(kind, f"{kind}:mail") for kind in kinds},
            "monitor": node.token("monitor", "monitor"), "backup": node.token("backup", "backup"),
            "admin": node.admin.token}
        node.admin.call("Tokens/RevokeToken", name="revoked")
        node.token("app", "admin", certificate_name="app")
        holdfast("cert create --dir foreign --client app")
        run(*"openssl req -x509 -CA certs/ca.pem -CAkey certs/ca.key -nodes -subj /CN=stranger "
            "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -keyout stranger.key -out stranger.pem "
            "-addext subjectAltName=URI:holdfast://elsewhere/node/1".split())
        self.certificates = {"foreign": "foreign/client-app", "stranger": "stranger"}
        self.clients, self.connections = {}, {}
        for caller, token in self.tokens.items():
            certificate = self.certificates.get(caller, "")
            self.clients[caller] = node.grpc(token, certificate)
            node.client = trusting(identity=certificate)
            self.connections[caller] = self.enterContext(contextlib.closing(node.connection()))
        wait_until(lambda: self.clients["expired"].code("Tokens/GetIdentity") != "OK")

    def prepare(self, name: str) -> dict[str, Any]:
        """Creates the things that a request for the method names, and returns the request."""
        node = self.node
        fields = METHODS[name][0].input_type.fields_by_name
        task = {"queue": "mail", "action": "TASK_ACTION_RETRY", "state": "JOB_STATE_BURIED"}
        if "queue" in fields or "name" in fields:
            node.add_job("mail")
        if name.startswith("Schedules/") and "name" in fields:
            schedule = {"queue": "mail", "name": "daily"}
            node.admin.call("Schedules/PutSchedule", timing={"every": "86400s"}, job={}, **schedule)
            return schedule
        if name in ("Push/AckPush", "Push/RotatePushSecret", "Push/RotateSubscriberSecret"):
            node.admin.call("PauseQueue", queue="mail")
            node.admin.call("Push/UpdatePush", queue="mail",
                            settings={"subscribers": [{"queue": "copies"}]})
        if name == "Push/AckPush":
            return {"ack": f"{int(node.add_job('mail')):016x}{1:016x}", "subscriber": "nobody"}
        if name.endswith("Batch"):
            node.admin.call("Enqueue", queue="mail", batch={"name": "b", "close": True})
            return {"queue": "mail", "name": "b"}
        if name == "Push/PutSubscriber":
            # A repeat would change nothing, and so need fewer permissions.
            node.admin.call("Push/DeletePush", queue="mail")
        if name in FIXED_REQUESTS:
            return {"queue": "mail", **FIXED_REQUESTS[name]}
        if name.endswith("TransitJobs"):
            pair = {"source_queue": "mail", "target_queue": "mail"}
            return pair | {"all": True} if "all" in fields else pair
        if name in ("JobQueue/Delete", "JobQueue/Fail"):
            return {"lease": "{job_id}:{token}:1:1:1:1:mail".format(**node.add_lease("mail"))}
        if name == "JobQueue/Reserve":
            return {"queues": ["mail"]}
        if name == "JobQueue/Wait":
            return {"id": node.add_job("mail", keep_finished="600s"), "wait_seconds": 0}
        if name == "Holdfast/ReportLeases":
            key = bytes(16) + b"\x01" + b"\x81" + b"\x80" * 7 + b"\x40\x00"
            return {"stream_key": base64.b64encode(key).decode(), "queues": ["mail"]}
        if name in LEASE_REQUESTS:
            return {"lease": node.add_lease("mail"), **LEASE_REQUESTS[name]}
        if name == "Holdfast/SettlePending":
            added = node.admin.call("EnqueuePending", queue="mail", jobs=[{}])
            return {"jobs": [{"job_id": added["results"][0]["job_id"], "token": added["token"]}],
                    "action": "PENDING_ACTION_CANCEL"}
        if name == "Holdfast/EditJob":
            return {"queue": "mail", "job_id": node.add_job("mail", buried=True)}
        if name == "Holdfast/RerunJob":
            job_id = node.add_job("mail")
            node.admin.call("DeleteJobs", job_ids=[job_id], keep_finished="3600s")
            return {"job_id": job_id}
        values: dict[str, Callable[[], Any]] = {
            "queue": lambda: {"name": "mail"} if fields["queue"].message_type else "mail",
            "name": lambda: "mail" if name.startswith("Holdfast/") else "",
            "queues": lambda: ["mail"],
            "subscribe": lambda: {"queues": ["mail"]},
            "jobs": lambda: [{}],
            "spec": lambda: task,
            "id": lambda: node.admin.call("Manage/StartTask", spec=task)["id"],
            "leases": lambda: [node.add_lease("mail")],
            "job_id": lambda: node.add_job("mail"),
            "job_ids": lambda: [node.add_job("mail", buried=True)]}
        wanted = [] if name.startswith(NODE_SERVICES) else fields
        return {field: make() for field, make in values.items() if field in wanted}

    def over_grpc(self, name: str, caller: str, request: Any) -> str:
        try:
            call = self.clients[caller].start(name, iter([request]))
            # This call never ends by itself.
            responses = [next(call)] if name == "JobQueue/Reserve" else list(call)
            call.cancel()
        except grpc.RpcError as error:
            if error.code() == grpc.StatusCode.UNAVAILABLE:
                return "tls"
            self.assertNotEqual(error.code(), grpc.StatusCode.UNIMPLEMENTED, name)
            return CODES.get(error.code().value[0], "yes")
        return min(map(answer_in, responses), default="yes")

    def over_http(self, path: str, caller: str, request: Any) -> str:
        connection, token = self.connections[caller], self.tokens[caller]
        headers = {**JSON, "Authorization": f"Bearer {token}"} if token else JSON
        try:
            body = None if request is None else json.dumps(request)
            connection.request("POST" if body else "GET", path, body, headers)
            response = connection.getresponse()
        except (ssl.SSLError, ConnectionError):
            connection.close()
            return "tls"
        text = response.read()
        if response.status in (401, 403, 404):
            return str(response.status)
        return answer_in(json.loads(text)) if body else "yes"

    def over_beanstalkd(self, command: str, caller: str, job: str) -> str:
        token = self.tokens[caller]
        try:
            client = self.node.beanstalk(certificate=self.certificates.get(caller, ""))
            if token and (login := client.put(f"oauth {token}")) != "INSERTED 0":
                return WORDS[login]
            client.send("watch mail" if command.startswith("reserve") else "use mail")
            if command.startswith(("release", "bury", "touch")):
                client.send(f"reserve-job {job}")
            reply = client.send(command.replace("ID", job))
        except (ssl.SSLError, ConnectionError):
            return "tls"
        return WORDS.get(reply, "yes") if reply else "tls"

    def add_jobs(self) -> str:
        jobs = [{"buried": True}, {"delay": "600s"}, {}]
        return str(self.node.admin.call("Enqueue", queue="mail", jobs=jobs)["results"][0]["job_id"])

    def row(self, ask: Callable[..., str], what: str, prepare: Callable[[], Any]) -> dict[str, str]:
        answers, answer = {}, "yes"
        for caller in self.tokens:
            if answer == "yes":
                request = prepare()
            answer = answers[caller] = ask(what, caller, request)
        return answers

    def test_each_caller_gets_the_recorded_answer(self) -> None:
        rows = {}
        for name, (_, is_stream) in sorted(METHODS.items()):
            prepare = functools.partial(self.prepare, name)
            row = self.row(self.over_grpc, name, prepare)
            has_json = not is_stream and not name.startswith(
                (*NODE_SERVICES, "Backup/", "JobQueue/"))
            if has_json:
                self.assertEqual(self.row(self.over_http, f"/v1/{name}", prepare), row, name)
            # A method without a rule is refused even to an admin.
            self.assertEqual(row["admin"] == "403", name.startswith(NODE_SERVICES), name)
            rows[f"{'gRPC, JSON' if has_json else 'gRPC'} | {name}"] = row
            self.node.admin.call("Enqueue", queue="mail", jobs=[{}])
            self.node.admin.call("Push/DeletePush", queue="mail")
            self.node.admin.call("ResumeQueue", queue="mail")
        rows["HTTP | /metrics"] = self.row(self.over_http, "/metrics", lambda: None)
        for line in COMMANDS:
            row = self.row(self.over_beanstalkd, line, self.add_jobs)
            rows[f"beanstalkd | {line.split()[0]}"] = row
        for name, row in rows.items():
            self.assertLessEqual({row[who] for who in OUTSIDERS}, {"401", "403", "tls"}, name)
            if row["backup"] == "yes" and " Backup/" not in name:
                self.assertEqual((row["enqueue"], row["monitor"]), ("yes", "yes"), name)
        for line in LOCAL_COMMANDS:
            rows[f"beanstalkd | {line.split()[0]}"] = self.row(self.over_beanstalkd, line, str)
        for path in ("/healthz", "/readyz", "/"):
            rows[f"HTTP | {path}"] = self.row(self.over_http, path, lambda: None)
        lines = [["protocol", "method", *self.tokens], ["---"] * (len(self.tokens) + 2)]
        lines += [[name, *row.values()] for name, row in rows.items()]
        table = HEAD + "".join(f"| {' | '.join(line)} |\n" for line in lines)
        outputs = os.environ.get("TEST_UNDECLARED_OUTPUTS_DIR", ".")
        pathlib.Path(outputs, "matrix.md").write_text(table)
        self.assertEqual(table.splitlines(), GOLDEN.read_text().splitlines())


if __name__ == "__main__":
    unittest.main()
