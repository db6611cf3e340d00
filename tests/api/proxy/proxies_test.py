"""The configurations of docs/proxies.md, with real proxies and three nodes.

    proxies_test.py HOLDFAST [CLASS...]

Bazel runs the classes for Debian's proxies. tests/api/proxy/run installs and tests the others.
"""

import http.client
import json
import os
import pathlib
import queue
import re
import signal
import sys
import time
import unittest
from collections.abc import Callable
from typing import Any

import grpc

from tests.api.contract.stubs import v1
from tests.api.proxy.proxied_cluster import BODY_BYTES_MAX, Beanstalk, ProxiedCluster, Proxy
from tests.harness.node import Node
from tests.harness.ports import ANY_PORT, accepts, reserve_address
from tests.harness.process import Process
from tests.harness.wait import PATIENCE_S, wait_until

BINARY = os.path.abspath(sys.argv.pop(1))
CLUSTER = ProxiedCluster()
CONSOLE = {"X-Holdfast-Console": "1"}
# This many requests reach every node, even if the order of the nodes changes between rounds.
TWO_ROUNDS = 6


def setUpModule() -> None:
    unittest.enterModuleContext(CLUSTER).start(BINARY)


def serving_nodes(proxy: Proxy) -> set[int]:
    request = v1.GetNodeInfoRequest()
    return {proxy.admin.GetNodeInfo(request, timeout=PATIENCE_S).node_id for _ in range(6)}


class Case(unittest.TestCase):
    idle_s = 0

    def subscribe(self, proxy: Proxy, name: str) -> tuple[Any, Callable[[Any], None]]:
        """Opens a Work stream. Returns its responses, and a function that sends a request."""
        requests: queue.Queue[Any] = queue.Queue()
        requests.put(v1.WorkRequest(subscribe={"queues": [name], "credits": 1}))
        responses = proxy.stub.Work(iter(requests.get, None), timeout=self.idle_s + 2 * PATIENCE_S)
        self.addCleanup(responses.cancel)
        self.addCleanup(requests.put, None)
        return responses, requests.put


class Nginx(Case):
    program = "nginx"

    def setUp(self) -> None:
        self.proxy = self.enterContext(Proxy(self.program, CLUSTER))
        self.queue = f"{self.program}.{self._testMethodName}"
        self.proxy.call("UpdateQueue", queue={"name": self.queue, "max_jobs": 1000})

    def test_calls_reach_all_nodes_without_leader_hints(self) -> None:
        def is_hinted(stub: Any) -> bool:
            request = v1.EnqueueRequest(queue=self.queue, jobs=[{}])
            call = stub.Enqueue.with_call(request, timeout=PATIENCE_S)[1]
            return "holdfast-leader" in dict(call.initial_metadata())

        wait_until(lambda: serving_nodes(self.proxy) == {1, 2, 3})
        direct = [v1.HoldfastStub(CLUSTER.channel(node.address)) for node in CLUSTER.nodes]
        wait_until(lambda: any(map(is_hinted, direct)))
        self.assertFalse(any(is_hinted(self.proxy.stub) for _ in range(6)))

    def test_large_token_reaches_the_node_and_errors_keep_their_reason(self) -> None:
        # With warnings=error, the list of codes would also count toward the 16 KiB of headers.
        env = {"HOLDFAST_TOKEN": "hf_" + "X" * 14_990, "HOLDFAST_WARNINGS": "warn"}
        done = CLUSTER.nodes[0].cli("queue", "list", "--endpoint", self.proxy.grpc, codes=[1],
                                    env=env)
        self.assertIn("NOT_AUTHENTICATED", done.stderr)

    def test_header_that_rejects_warnings_reaches_the_node(self) -> None:
        with self.assertRaisesRegex(grpc.RpcError, "delay_beyond_ttl"):
            self.proxy.call("Enqueue", queue=self.queue,
                            jobs=[{"delay": {"seconds": 2}, "ttl": {"seconds": 1}}])
        post = self.proxy.send("/v1/Holdfast/Enqueue",
                               {"queue": self.queue, "jobs": [{"delay": "2s", "ttl": "1s"}]})
        self.assertIn(b"WARNING_REJECTED", post.getresponse().read())

    def test_streams_carry_large_jobs_in_both_directions(self) -> None:
        responses, send = self.subscribe(self.proxy, self.queue)
        bodies = [os.urandom(BODY_BYTES_MAX), b"small"]
        requests = [v1.EnqueueStreamRequest(sequence=n, queue=self.queue, jobs=[{"body": body}])
                    for n, body in enumerate(bodies, 1)]
        self.assertTrue(list(self.proxy.stub.EnqueueStream(iter(requests), timeout=PATIENCE_S)))
        jobs = (job for response in responses for job in response.jobs)
        for body in bodies:
            self.assertTrue(next(jobs).body == body)
            send(v1.WorkRequest(add_credits=1))

    def test_reserve_ends_when_its_client_leaves(self) -> None:
        call = self.proxy.stub.Reserve.future(
            v1.ReserveRequest(queues=[self.queue], wait={"seconds": 3600}))
        post = self.proxy.send("/v1/Holdfast/Reserve", {"queues": [self.queue], "wait": "1h"})
        wait_until(lambda: CLUSTER.waiting_workers(self.queue) == 2)
        call.cancel()
        post.close()
        wait_until(lambda: CLUSTER.waiting_workers(self.queue) == 0)

    def test_closed_idle_connection_is_not_the_death_of_a_basic_worker(self) -> None:
        # Proxies close idle connections without a GOAWAY, as they do when they are killed.
        self.proxy.call("Enqueue", queue=self.queue, jobs=[{}])
        reserve = CLUSTER.channel(self.proxy.grpc).unary_stream(
            "/holdfast.basic.v1.JobQueue/Reserve")
        with self.assertRaisesRegex(grpc.RpcError, "almost reached its deadline"):
            list(reserve(b"\n%c%s" % (len(self.queue), self.queue.encode()), 6))
        time.sleep(2)  # The node ignores a connection that closes right after its call.
        self.proxy.kill()
        time.sleep(5)
        direct = v1.HoldfastStub(CLUSTER.channel(CLUSTER.nodes[0].address))
        request = v1.ListJobsRequest(queue=self.queue, state=v1.JOB_STATE_RESERVED)
        (job,) = direct.ListJobs(request, timeout=PATIENCE_S).jobs
        self.assertGreater(job.lease_remaining.seconds, 3000)

    def test_dead_client_takes_no_job(self) -> None:
        # Unlike a cancelled call, a killed process only closes its connection.
        for protocol in ("grpc", "http", "beanstalk"):
            with self.subTest(protocol):
                self.check_dead_client(protocol, f"{self.queue}.{protocol}")

    def check_dead_client(self, protocol: str, name: str) -> None:
        self.proxy.call("UpdateQueue", queue={"name": name, "max_jobs": 1})
        command = [sys.executable, "-B", "-m", "tests.api.proxy.waiting_client", protocol,
                   getattr(self.proxy, protocol), name]
        env = CLUSTER.nodes[0].client_env | {"TMPDIR": str(self.proxy.folder)}
        with Process(command, env=env) as client:
            client.wait_until(lambda: CLUSTER.waiting_workers(name) == 1)
        wait_until(lambda: CLUSTER.waiting_workers(name) == 0, "the reserve to end")
        self.proxy.call("Enqueue", queue=name, jobs=[{}])
        self.assertEqual(self.proxy.call("GetQueue", name=name).counts.ready, 1)

    def test_http_serves_the_root_and_the_prefix(self) -> None:
        text = "x" * (1100 << 10)
        for prefix in ("", "/queues"):
            for path, content in (("/", b"<title>Holdfast"), ("/console/main.js", b"import ")):
                self.assertIn(content, self.proxy.send(prefix + path).getresponse().read())
            api = prefix + "/v1/Holdfast/"
            post = self.proxy.send(api + "Enqueue", {"queue": self.queue, "jobs": [{"text": text}]})
            self.assertEqual(post.getresponse().status, 200)
            post = self.proxy.send(api + "Reserve?body_format=text", {"queues": [self.queue]})
            self.assertTrue(json.load(post.getresponse())["jobs"][0]["text"] == text)
        self.assertRegex(self.proxy.send("/queues").getresponse().headers["Location"], "/queues/$")

    def test_cookie_is_secure_and_stays_under_its_prefix(self) -> None:
        proxy = self.enterContext(Proxy(self.program, CLUSTER, plain_http=True))
        for prefix, other in (("", "/queues"), ("/queues", "")):
            login, logout = (
                proxy.send(f"{prefix}/auth/{action}", {"token": CLUSTER.token}, CONSOLE)
                .getresponse().headers["Set-Cookie"].split("; ") for action in ("login", "logout"))
            self.assertLessEqual({"Secure", "HttpOnly", f"Path={prefix}/"}, {*login} & {*logout})
            self.assertEqual(logout[0] + CLUSTER.token, login[0])
            for place, status in [(prefix, 200)] * 3 + [(other, 401)]:
                get = proxy.send(f"{place}/v1/Holdfast/ListQueues", None,
                                 {**CONSOLE, "Cookie": login[0]})
                self.assertEqual(get.getresponse().status, status)

    def test_beanstalkd_job_returns_when_its_worker_leaves(self) -> None:
        first, second = (Beanstalk(self.proxy, self.queue) for _ in range(2))
        first.send("reserve")
        self.assertRegex(second.put("hello"), "INSERTED [1-9]")
        self.assertEqual(first.read(), "hello")
        first.file.close()
        second.send("reserve")
        self.assertEqual(second.read(), "hello")

    def test_backup_needs_only_its_permission_and_restores(self) -> None:
        bodies = [os.urandom(300_000) for _ in range(4)]
        self.proxy.call("Enqueue", queue=self.queue, jobs=[{"body": body} for body in bodies])
        env = {"HOLDFAST_TOKEN": CLUSTER.create_token(self.program, "backup")}
        path = CLUSTER.folder / self.program
        backup = self.proxy.ask("backup", "create", path, env=env)
        self.assertEqual(self.proxy.ask("backup", "verify", path, "--record", env=env), backup)
        log = CLUSTER.nodes[int(backup["node_id"]) - 1].log
        wait_until(lambda: f"backup {backup['backup_id']} has ended" in log.read_text())

        self.proxy.call("PurgeQueue", queue=self.queue, states=[v1.JOB_STATE_READY])
        restore = ("backup", "restore", path, "--queue", self.queue)
        self.assertIn("permissions", CLUSTER.nodes[0].cli(*restore, env=env, codes=[1]).stderr)
        self.assertEqual(self.proxy.ask(*restore)["restored"], len(bodies))
        jobs = [self.proxy.call("Reserve", queues=[self.queue]).jobs[0] for _ in bodies]
        self.assertTrue([job.body for job in jobs] == bodies)

    def test_request_that_reached_a_node_is_not_repeated(self) -> None:
        def failed_in_proxy(post: http.client.HTTPSConnection) -> bool:
            try:
                return "json" not in post.getresponse().headers.get("Content-Type", "")
            except ConnectionError:
                return True

        wait_until(lambda: serving_nodes(self.proxy) == {1, 2, 3})
        request = v1.ReserveRequest(queues=[self.queue], wait={"seconds": 3600})
        calls = [self.proxy.stub.Reserve.future(request) for _ in range(TWO_ROUNDS)]
        posts = [self.proxy.send("/v1/Holdfast/Reserve", {"queues": [self.queue], "wait": "1h"})
                 for _ in range(TWO_ROUNDS)]
        wait_until(lambda: CLUSTER.waiting_workers(self.queue) == len(calls + posts))
        lost = CLUSTER.nodes[2]
        lost.kill()
        self.addCleanup(lambda: lost.start().wait_ready())
        CLUSTER.nodes[0].cli("enqueue", self.queue, "x", "--count", 24, "--timeout", PATIENCE_S)
        self.assertTrue(any(map(failed_in_proxy, posts)))
        self.assertTrue(any("grpc-status-details-bin" not in dict(call.trailing_metadata())
                            for call in calls if call.exception(PATIENCE_S)))

    def test_service_continues_when_a_node_crashes(self) -> None:
        wait_until(lambda: serving_nodes(self.proxy) == {1, 2, 3})
        # Each path gets a proxy that has not noticed the crash.
        others = {path: self.enterContext(Proxy(self.program, CLUSTER))
                  for path in ("/3", "/queues/3")}
        lost = CLUSTER.nodes[2]
        lost.kill()
        self.addCleanup(lambda: lost.start().wait_ready())
        for path, other in others.items():
            iron = {other.send(f"{path}/projects/p/queues").getresponse().status for _ in range(3)}
            self.assertEqual(502 in iron, self.program == "nginx", f"nginx must not repeat {path}")
            self.assertNotIn(404, iron)
        for _ in range(3):
            self.proxy.ask("enqueue", self.queue, "grpc")
        # Only the command line retries, so the other protocols wait for the elections.
        self.proxy.ask("queue", "list")
        if self.program == "traefik":  # It does not retry TCP connections.
            wait_until(lambda: [Beanstalk(self.proxy, self.queue) for _ in range(TWO_ROUNDS)],
                       "the health check", ignore=OSError)
        for _ in range(3):
            post = self.proxy.send("/v1/Holdfast/Enqueue", {"queue": self.queue, "jobs": [{}]})
            self.assertEqual(post.getresponse().status, 200)
            self.assertRegex(Beanstalk(self.proxy, self.queue).put("x"), "INSERTED [1-9]")
        self.assertEqual(self.proxy.call("GetQueue", name=self.queue).counts.ready, 9)


class Haproxy(Nginx):
    program = "haproxy"


class Traefik(Nginx):
    program = "traefik"


class Envoy(Nginx):
    program = "envoy"


class Placed(Case):
    def test_backup_of_a_placed_cluster(self) -> None:
        proxy = self.enterContext(Proxy("haproxy", CLUSTER))
        proxy.ask("cluster", "set", "--replicas", 3)
        wait_until(lambda: all(one.ask("cluster", "placement")["placed"] for one in CLUSTER.nodes))
        proxy.call("Enqueue", queue="placed", jobs=[{"body": os.urandom(300_000)}] * 4)
        path = CLUSTER.folder / "placed"
        proxy.ask("backup", "create", path)
        queues = proxy.ask("backup", "show", path, "--queues")["queues"]
        self.assertEqual([each["ready"] for each in queues if each["name"] == "placed"], [4])


class Sqs(Case):
    """The HAProxy of docs/sqs.md."""

    def test_dead_client_takes_no_message(self) -> None:
        node = self.enterContext(Node(BINARY, listen_sqs=ANY_PORT, listen_http=ANY_PORT))
        node.cli("queue", "set", "sqs", "--max-attempts", 1)
        address, file = reserve_address(), node.folder / "haproxy.cfg"
        page = pathlib.Path("docs/sqs.md").read_text(encoding="utf-8")
        (text,) = re.findall(r"(?s)```haproxy\n(.*?)```", page)
        text = re.sub(r"\S*:\d+", node.ports()["sqs"], text)
        file.write_text(re.sub(r"(?<=bind )\S+", address, text))
        proxy = self.enterContext(Process(["/usr/sbin/haproxy", "-db", "-n", 200, "-f", file]))
        proxy.wait_until(lambda: accepts(address))

        def is_waiting() -> bool:
            return 'waiting_workers{queue="sqs"} 1' in node.request("GET", "/metrics")[1]

        client = http.client.HTTPConnection(address)
        body = {"QueueUrl": f"http://{address}/000000000000/sqs", "WaitTimeSeconds": 20}
        client.request("POST", "/", json.dumps(body), {
            "Content-Type": "application/x-amz-json-1.0",
            "Authorization": "AWS4-HMAC-SHA256 Credential=x/20300101/r/sqs/aws4_request, "
                             f"SignedHeaders=host, Signature={'0' * 64}",
            "X-Amz-Target": "AmazonSQS.ReceiveMessage"})
        wait_until(is_waiting)
        client.close()
        # A long poll ends by itself after 20 s, so the job must arrive before that.
        node.cli("enqueue", "sqs", "x", "--delay", "5s")
        wait_until(lambda: not is_waiting())
        wait_until(lambda: node.ask("queue", "get", "sqs")["counts"]["delayed"] == 0)
        self.assertEqual(node.ask("queue", "get", "sqs")["counts"]["ready"], 1)


class Patience(Case):
    programs = ("nginx", "haproxy")
    idle_s = 80

    def test_waits_outlast_the_usual_timeouts(self) -> None:
        waits = []
        for name in self.programs:
            proxy = self.enterContext(Proxy(name, CLUSTER))
            worker = Beanstalk(proxy, name)
            worker.send("reserve")
            call = proxy.stub.Reserve.future(
                v1.ReserveRequest(queues=[name], wait={"seconds": 3600}))
            post = proxy.send("/v1/Holdfast/Reserve", {"queues": [name], "wait": "1h"})
            waits.append((worker, call, post, self.subscribe(proxy, name)[0]))
            late = {"body": b"late", "delay": {"seconds": self.idle_s}}
            proxy.call("Enqueue", queue=name, jobs=[late] * 4)
        for worker, call, post, responses in waits:
            self.assertEqual(next(job for each in responses for job in each.jobs).body, b"late")
            self.assertEqual(worker.read(), "late")
            self.assertEqual(call.result(PATIENCE_S).jobs[0].body, b"late")
            self.assertEqual(len(json.load(post.getresponse())["jobs"]), 1)

    def test_health_checks_drop_a_hanging_node_and_take_it_back(self) -> None:
        for program in self.programs:
            if program != "nginx":
                with self.subTest(program), Proxy(program, CLUSTER) as proxy:
                    self.check_hanging_node(proxy, f"{program}.idle")

    def check_hanging_node(self, proxy: Proxy, name: str) -> None:
        wait_until(lambda: serving_nodes(proxy) == {1, 2, 3})
        proxy.call("UpdateQueue", queue={"name": name, "max_jobs": 1})
        request = v1.ReserveRequest(queues=[name], wait={"seconds": 3600})
        calls = [proxy.stub.Reserve.future(request) for _ in range(TWO_ROUNDS)]
        wait_until(lambda: CLUSTER.waiting_workers(name) == len(calls)
                   or any(call.done() for call in calls))
        self.assertEqual([call for call in calls if call.done()], [])
        hanging = CLUSTER.nodes[2]
        hanging.signal(signal.SIGSTOP)
        try:
            wait_until(lambda: any(call.done() for call in calls))
            wait_until(lambda: serving_nodes(proxy) == {1, 2}, ignore=grpc.RpcError)
        finally:
            hanging.signal(signal.SIGCONT)
            # Until the node reaches a leader again, it cannot check the next test's tokens.
            hanging.cli("queue", "list", "--timeout", PATIENCE_S)
        wait_until(lambda: serving_nodes(proxy) == {1, 2, 3}, ignore=grpc.RpcError)


class LongPatience(Patience):
    programs = ("traefik", "envoy")
    idle_s = 310  # By default, Envoy ends an idle stream after 300 s.


if __name__ == "__main__":
    unittest.main()
