"""The JSON API, against its manual and its OpenAPI file."""

import base64
import json
import pathlib
import re
import socket
import subprocess
import unittest
from typing import Any

import jsonschema

from tests.api.http.http_node import JSON, Node, read_response
from tests.harness.no_warnings import strict_curl
from tests.harness.wait import PATIENCE_S

OPENAPI = json.loads(pathlib.Path("docs/openapi.json").read_text(encoding="utf-8"))
# The published schemas leave room for later fields. This version must send no others.
for published in OPENAPI["components"]["schemas"].values():
    published["additionalProperties"] = False


def validate(path: str, status: int, body: Any) -> None:
    response = (OPENAPI["paths"][path]["post"]["responses"]["200"] if status == 200
                else OPENAPI["components"]["responses"]["Error"])
    schema = response["content"]["application/json"]["schema"]
    jsonschema.Draft202012Validator({**OPENAPI, **schema}).validate(body)


class ApiTest(unittest.TestCase):
    def setUp(self) -> None:
        self.node = Node(self).wait_ready()

    def test_every_method_is_served_as_described(self) -> None:
        self.node.call("Enqueue", queue="q", jobs=[{}])
        for path, operations in OPENAPI["paths"].items():
            with self.subTest(path=path):
                status, text = self.node.request("POST", path, b"{}", JSON)
                # This node is open only by default, so a guard rejects its first token.
                self.assertIn(status, (409,) if path.endswith("/CreateToken") else (200, 400), text)
                validate(path, status, json.loads(text))
                self.assertEqual(self.node.request("GET", path)[0],
                                 status if "get" in operations else 405)

    def test_example_of_the_manual_works(self) -> None:
        page = pathlib.Path("docs/http.md").read_text(encoding="utf-8")
        script = page.split("```sh\n")[1].split("```")[0]
        self.assertIn("127.0.0.1:7480", script)
        script = script.replace("127.0.0.1:7480", self.node.ports()["http"])
        script = strict_curl() + script.replace("curl ", "curl -fsS --noproxy '*' ")
        subprocess.run(["bash", "-ec", script],
                       check=True, stdout=subprocess.DEVNULL, timeout=PATIENCE_S)
        queue = self.node.call("GetQueue", name="mail")
        self.assertEqual((queue["max_jobs"], queue["counts"]["total_deleted"]), ("5000", "1"))

    def test_job_comes_back_unchanged(self) -> None:
        job = {"body": base64.b64encode(bytes(range(256)) * 4096).decode(), "priority": 0,
               "attributes": {"note": '<b>"é😀\n'}}
        for replayed in (False, True):
            answer = self.node.call("Enqueue", queue="a+b/c", jobs=[job], requestId="once")
            self.assertEqual(answer["replayed"], replayed)
            self.assertNotIn("error", answer["results"][0])
        status, text = self.node.request(
            "GET", "/v1/Holdfast/Peek?next.queue=a%2Bb/c&next.state=JOB_STATE_READY&stale=true")
        self.assertEqual(status, 200, text)
        answer = self.node.call("Reserve", queues=["a+b/c"])
        validate("/v1/Holdfast/Reserve", 200, answer)
        self.assertEqual(answer["jobs"][0]["id"], json.loads(text)["job"]["id"])
        self.assertEqual({key: answer["jobs"][0][key] for key in job}, job)

    def test_text_and_json_are_stored_as_sent_and_come_back_on_request(self) -> None:
        value = '{"id": 18446744073709551615, "price": 9.90}'
        jobs = '[{"text": "änna"}, {"json": ' + value + '}, {"body": "/w=="}]'
        self.node.request("POST", "/v1/Holdfast/Enqueue",
                          f'{{"queue": "q", "jobs": {jobs}}}'.encode(), JSON)
        listed = self.node.call("ListJobs", queue="q", state="ready", view="full")["jobs"]
        self.assertEqual([base64.b64decode(job["body"]) for job in listed],
                         ["änna".encode(), value.encode(), b"\xff"])
        self.assertEqual({"text", "json"} & listed[0].keys(), set())
        _, text = self.node.request(
            "GET", f"/v1/Holdfast/Peek?body_format=text&job_id={listed[1]['id']}&view=full")
        self.assertEqual(json.loads(text)["job"]["text"], value)
        _, text = self.node.request("POST", "/v1/Holdfast/Reserve?body_format=json",
                                    b'{"queues": ["q"], "max_jobs": 3, "lease": "5m"}', JSON)
        validate("/v1/Holdfast/Reserve", 200, json.loads(text))
        self.assertIn(value, text)
        self.assertEqual([{key: job[key] for key in job.keys() & {"body", "text", "json"}}
                          for job in json.loads(text)["jobs"]], json.loads(jobs))

    def test_schedule_takes_and_gives_json(self) -> None:
        schedule = {"queue": "q", "name": "s", "timing": {"every": "1d"}, "job": {"json": [1]}}
        _, text = self.node.request("POST", "/v1/Schedules/PutSchedule?body_format=json",
                                    json.dumps(schedule).encode(), JSON)
        validate("/v1/Schedules/PutSchedule", 200, json.loads(text))
        stored = json.loads(text)["schedule"]
        self.assertEqual((stored["job"]["json"], stored["timing"]["every"]), ([1], "86400s"))

    def test_values_that_an_error_names_are_accepted(self) -> None:
        self.node.call("Enqueue", queue="q", jobs=[{}])
        for path, request in [
                ("ListJobs", '{"queue": "q", "state": %s}'),
                ("ListJobs", '{"queue": "q", "state": 1, "view": %s}'),
                ("Kick", '{"queue": "q", "max_jobs": 1, "from": %s}'),
                ("Release", '{"leases": [{"job_id": 1, "token": 1}], "mode": %s}'),
                ("Enqueue", '{"queue": "q", "jobs": [{"dedup_key": "k", "dedup_scope": %s}]}'),
                ("UpdateQueue", '{"queue": {"name": "q", "ttl": "1h", "expiry_action": %s}}')]:
            for wrong in ("99", '"wrong"'):
                _, text = self.node.request("POST", f"/v1/Holdfast/{path}",
                                            (request % wrong).encode(), JSON)
                names = re.findall(r"\b[A-Z_]{4,}\b", json.loads(text)["message"])
                self.assertTrue(names, text)
                for name in names:
                    status, text = self.node.request("POST", f"/v1/Holdfast/{path}",
                                                     (request % f'"{name}"').encode(), JSON)
                    # The release names no job that exists.
                    self.assertEqual(status, 404 if path == "Release" else 200, text)

    def test_openapi_is_served_without_a_token_but_not_to_a_foreign_host(self) -> None:
        node = Node(self, auth="required").wait_ready()
        self.assertEqual(node.request("GET", "/v1/Holdfast/ListQueues")[0], 401)
        for path in ("/openapi.json", "/v1/openapi.json"):
            self.assertEqual(node.request("GET", path),
                             (200, pathlib.Path("docs/openapi.json").read_text(encoding="utf-8")))
            self.assertEqual(node.request("GET", path, None, {"Host": "page.test"})[0], 403)

    def test_errors_have_their_reason(self) -> None:
        status, text = self.node.request("GET", "/v1/Holdfast/GetQueue?name=nothing")
        self.assertEqual((status, json.loads(text)["details"][0]["reason"]),
                         (404, "QUEUE_NOT_FOUND"))
        status, text = self.node.request("POST", "/v1/Holdfast/DeleteJobs",
                                         b'{"job_ids": [12345]}', JSON)
        self.assertEqual((status, json.loads(text)["details"][0]["reason"]), (404, "JOB_NOT_FOUND"))
        for path in ("Holdfast/Work", "Holdfast", "Holdfast/Peek/", "Report/GetReport", ""):
            self.assertEqual(self.node.request("POST", f"/v1/{path}", b"{}", JSON)[0], 404, path)

    def test_bad_input_names_its_cause(self) -> None:
        for path, body, cause in [
                ("Enqueue", b'{"qeue": "a"}', "qeue"),
                ("Enqueue", b'{"queue": "a b", "jobs": [{}]}', "queue"),
                ("Enqueue", b'{"jobs": [{"body": "hello, world"}]}', "base64"),
                ("Enqueue", b'{"jobs": [{"body": "%s"}]}' % (b"!" * 9000), "base64"),
                ("Enqueue", b'{"jobs": [{"delay": "5 min"}]}', "jobs[0].delay"),
                ("Enqueue", b'{"jobs": [{"text": "a", "json": 1}]}', "together with text"),
                ("Enqueue", rb'{"jobs": [{"text": "C:\data"}]}', "backslash"),
                ("Enqueue", b'{"jobs": [%s{}]}' % (b"{}," * 1_400_000), "too many items"),
                ("Reserve?body_format=xml", b'{"queues": ["a"]}', "body_format"),
                ("PurgeQueue", b'{"queue": "a", "states": [[]]}', "states"),
                ("Enqueue", b'{"queue": "\xe9"}', "UTF-8"),
                ("Enqueue", b'{"queue": ', "end of input"),
                ("Enqueue", b'{"jobs":' + b"[" * 100_000, "nested"),
                ("Enqueue", "{}".encode("utf-16"), "UTF-8"),
                ("PurgeQueue", b'{"queue": "a", "states": ["burried"]}', "burried"),
                ("PurgeQueue", b'{"queue": "a", "states": [null]}', "null"),
                ("PurgeQueue?states=JOB_STATE_BURIED", b'{"queue": "a"}', "query"),
                ("GetQueue?nam=a", None, "nam"),
                ("GetQueue?name=a&name=b", None, "twice"),
                ("GetQueue?name=%f", None, "hexadecimal"),
                ("GetQueue?name=%ff", None, "UTF-8"),
                ("Peek?next=a&next.queue=b", None, "twice")]:
            with self.subTest(path=path, cause=cause):
                status, text = self.node.request("POST" if body else "GET",
                                                 f"/v1/Holdfast/{path}", body, JSON)
                self.assertEqual(status, 400, text)
                self.assertIn(cause, json.loads(text)["message"])
                self.assertLess(len(text), 2000)

    def test_file_from_windows_works(self) -> None:
        status, text = self.node.request(
            "POST", "/v1/Holdfast/ListQueues", b'\xef\xbb\xbf{\r\n"prefix": "a"\r\n}\r\n',
            {"content-type": "Application/JSON; charset=utf-8"})
        self.assertEqual(status, 200, text)

    def test_page_from_another_site_changes_nothing(self) -> None:
        for status, method, headers in [
                (415, "POST", {}),
                (415, "POST", {"Content-Type": "text/plain; application/json"}),
                (415, "POST", {"Content-Type": "application/x-www-form-urlencoded"}),
                (405, "OPTIONS", {"Access-Control-Request-Method": "POST"}),
                (403, "POST", {**JSON, "Host": "localhost.example"})]:
            answer = self.node.request(method, "/v1/Holdfast/Enqueue",
                                       b'{"queue": "q", "jobs": [{}]}', headers)
            self.assertEqual(answer[0], status, headers)
        self.assertEqual(self.node.call("ListQueues")["queues"], [])

    def test_waiting_reserve_ends_with_its_client_or_its_node(self) -> None:
        self.node.call("Enqueue", queue="q", jobs=[{"buried": True}])
        self.node.begin_reserve("q").close()
        self.node.await_metric('holdfast_queue_waiting_workers{queue="q"}', 0)
        worker = self.node.begin_reserve("q")
        self.node.stop()
        self.assertIn(b"Retry-After: 1\r\n", worker.recv(4096, socket.MSG_PEEK))
        status, body = read_response(worker)
        self.assertEqual((status, json.loads(body)["details"][0]["reason"]),
                         (503, "NODE_UNAVAILABLE"))


if __name__ == "__main__":
    unittest.main()
