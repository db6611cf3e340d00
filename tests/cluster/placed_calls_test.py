"""Every kind of call works at a node of a placed cluster that keeps no shard."""

import json
import re
import socket
import unittest

from tests.api.http.http_node import JSON
from tests.api.manage.managed_node import ManagedNode, encode
from tests.api.push.receiver import Receiver
from tests.harness.cluster import member_settings
from tests.harness.ports import split_address
from tests.harness.wait import PATIENCE_S, wait_until

SHARDS = 4
# A move needs six reserves free.
SETTINGS = {"shards": SHARDS, "replicas": 3, "min_free_bytes": "64MiB",
            "listen_beanstalk": "127.0.0.1:0", "push_allow": "only,127.0.0.1"}
WAIT = ("--wait", "--wait-timeout", PATIENCE_S)
# Enough for every shard to have one. Queue N has N + 1 jobs.
QUEUES = [f"load{number}" for number in range(12)]
JOBS = sum(range(len(QUEUES) + 1))


class Beanstalk:
    def __init__(self, test, node, tube):
        connection = socket.create_connection(split_address(node.ports()["beanstalk"]), PATIENCE_S)
        with connection:
            self.file = test.enterContext(connection.makefile("rwb"))
        self.ask(f"use {tube}")
        self.ask(f"watch {tube}")

    def send(self, line):
        self.file.write(f"{line}\r\n".encode())
        self.file.flush()

    def read(self):
        line = self.file.readline().decode()
        if line.split()[0] in ("OK", "RESERVED", "FOUND"):
            line += self.file.read(int(line.split()[-1]) + 2).decode()
        return line.strip()

    def ask(self, line):
        self.send(line)
        return self.read()

    def put(self):
        return self.ask("put 0 0 600 4\r\nbody").split()[1]

    def stats(self, line):
        return dict(re.findall(r"^([\w-]+): (.*?)\r?$", self.ask(line), re.MULTILINE))


class PlacedCallsTest(unittest.TestCase):
    def test_a_node_without_shards_serves_everything(self):
        self.node, *self.others = [
            ManagedNode(self, **settings, **SETTINGS) for settings in member_settings(4)]
        for node in self.node, *self.others:
            node.wait_ready()
        self.node.cli("cluster", "placement", *WAIT)
        for number, queue in enumerate(QUEUES):
            self.node.call("Enqueue", queue=queue, jobs=[{}] * (number + 1))
        wait_until(lambda: self.node.metrics()["holdfast_queues"] > 0)
        self.node.cli("cluster", "drain", 1, *WAIT)

        holder = Beanstalk(self, self.node, "held")
        held = holder.put()
        self.assertEqual(holder.ask("reserve"), f"RESERVED {held} 4\r\nbody")
        for check in (self.check_metrics, self.check_overview, self.check_failures_and_task,
                      self.check_schedule, self.check_push, self.check_beanstalk, self.check_iron,
                      self.check_history, self.check_topic, self.check_tokens):
            with self.subTest(check.__name__):
                check()
        # Leaders end the leases of a node that they have not heard for 10 s.
        wait_until(lambda: int(holder.stats(f"stats-job {held}")["time-left"]) < 600 - 13)
        stats = holder.stats(f"stats-job {held}")
        self.assertEqual((stats["state"], stats["reserves"]), ("reserved", "1"))
        self.assertEqual(holder.ask(f"delete {held}"), "DELETED")
        self.check_lost_shards()

    def ranking(self, **fields):
        page = self.node.call("ListQueues", order="QUEUE_ORDER_READY", prefix="load", **fields)
        return [(queue["name"], int(queue["counts"]["ready"])) for queue in page["queues"]]

    def problems(self):
        return self.node.manage("GetOverview")["problems"]

    def check_metrics(self):
        self.node.await_metric("holdfast_queues", 0)
        metrics = self.node.metrics()
        self.assertEqual([name for name in metrics if 'queue="load' in name], [])
        self.assertEqual(metrics["holdfast_outbox_jobs"], 0)
        for node in self.others:
            for number, queue in enumerate(QUEUES):
                node.await_metric(f'holdfast_queue_enqueued_total{{queue="{queue}"}}', number + 1)
        # The leader counts a worker that waits at another node.
        self.node.call("UpdateQueue", queue={"name": "idle", "max_jobs": 5}, update_mask="maxJobs")
        Beanstalk(self, self.node, "idle").send("reserve")
        waiting = 'holdfast_queue_waiting_workers{queue="idle"}'
        wait_until(lambda: sum(node.metrics().get(waiting, 0) for node in self.others) == 1)

    def check_overview(self):
        expected = [(queue, number + 1) for number, queue in enumerate(QUEUES)][::-1]
        self.assertEqual(self.ranking(), expected)
        self.assertEqual(self.ranking(page_size=2), expected[:2])
        # A node that has all shards counts each queue once.
        for node in self.node, self.others[0]:
            wait_until(lambda at=node: at.manage("GetOverview")["counts"]["ready"] == str(JOBS))
        self.node.call("PauseQueue", queue="load0", reason="repairs")
        wait_until(lambda: "Queue 'load0' is paused with 1 ready job (repairs)." in
                   [problem["message"] for problem in self.problems()])
        self.assertIn("repairs", self.node.cli("problems", codes=range(2)).stdout)

    def check_failures_and_task(self):
        self.node.add_failed("broken", 5, "no route")
        groups = wait_until(lambda: self.node.manage("GroupFailures")["groups"])
        self.assertEqual([(group["queue"], group["jobs"]) for group in groups], [("broken", "5")])
        self.assertEqual(self.node.await_task(self.node.start_task("RETRY", "broken")), 5)
        jobs = self.node.call("Reserve", queues=["broken"], max_jobs=9)["jobs"]
        self.node.call("Delete", leases=[job["lease"] for job in jobs])
        self.assertEqual(len(jobs), 5)
        wait_until(lambda: self.node.manage("GetOverview")["activity"]["deleted_per_minute"] > 0)

    def check_schedule(self):
        self.node.post("Schedules/PutSchedule", 200, queue="ticks", name="s",
                       timing={"every": "1s"}, job={"body": encode("tick")})
        jobs = wait_until(lambda: self.node.call("Reserve", queues=["ticks"], wait="20s")["jobs"])
        self.assertEqual(jobs[0]["body"], encode("tick"))

    def check_push(self):
        receiver = Receiver(self, lambda _: (202, {}, b""))
        self.node.post("Push/UpdatePush", 200, queue="hooks",
                       settings={"subscribers": [{"url": receiver.url()}]})
        job = self.node.call("Enqueue", queue="hooks", jobs=[
            {"body": encode("hello"), "keep_finished": "600s"}])["results"][0]["job_id"]
        self.assertEqual(receiver.wait_for(1)[0].body, b"hello")
        wait_until(lambda: self.node.post("Push/GetPushStatus", 200, job_id=job)
                   ["statuses"][0].get("status_code") == 202)

    def check_topic(self):
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        worker = Beanstalk(self, self.node, "topic")
        self.assertEqual(worker.ask("reserve-with-timeout 0"), "TIMED_OUT")
        subscribe = ("queue", "set", "topic", "--push-concurrency=1", "--push-timeout=600s",
                     "--push", f"http://127.0.0.1:{silent.getsockname()[1]}/")
        self.assertIn("[work_queue_becomes_topic]",
                      self.others[0].cli(*subscribe, codes=[1]).stderr)
        self.node.cli(*subscribe, "--accept=work_queue_becomes_topic")
        self.node.call("Enqueue", queue="topic", jobs=[{}] * 20)
        self.assertEqual(worker.ask("reserve-with-timeout 0"), "TIMED_OUT")
        for node in self.node, *self.others:
            self.assertEqual(node.call("Reserve", queues=["topic"])["jobs"], [])
        self.node.cli("push", "off", "topic")
        self.assertRegex(worker.ask("reserve"), "^RESERVED")
        self.node.cli("queue", "delete", "topic")

    def check_beanstalk(self):
        producer, worker = Beanstalk(self, self.node, "tube"), Beanstalk(self, self.node, "tube")
        worker.send("reserve")
        wait_until(lambda: producer.stats("stats-tube tube")["current-waiting"] == "1")
        job = producer.put()
        self.assertEqual(worker.read(), f"RESERVED {job} 4\r\nbody")
        self.assertEqual(producer.stats("stats-tube tube")["current-jobs-reserved"], "1")
        worker.file.close()
        wait_until(lambda: producer.ask("peek-ready") == f"FOUND {job} 4\r\nbody")
        self.assertLessEqual(set(QUEUES), set(producer.ask("list-tubes").split()))
        self.assertGreater(int(producer.stats("stats")["current-jobs-ready"]), JOBS)

    def check_iron(self):
        def call(method, path, **fields):
            status, text = self.node.request(method, f"/3/projects/shop/queues/orders{path}",
                                             json.dumps(fields).encode(), JSON)
            self.assertLess(status, 300, text)
            return json.loads(text)

        (job,) = call("POST", "/messages", messages=[{"body": "order"}])["ids"]
        self.assertEqual(call("GET", "")["queue"]["size"], 1)
        (message,) = call("POST", "/reservations")["messages"]
        self.assertEqual((message["id"], message["body"]), (job, "order"))
        call("DELETE", f"/messages/{job}", reservation_id=message["reservation_id"])
        self.assertEqual(call("GET", "/messages")["messages"], [])

    def check_history(self):
        def last_ready(**fields):
            overview = self.node.manage("GetOverview", with_history=True, **fields)
            return sum(overview["history"]["ready"][-1:])

        wait_until(lambda: last_ready(queue=QUEUES[-1]) == len(QUEUES))
        wait_until(lambda: last_ready() >= JOBS)

    def check_tokens(self):
        def status(token):
            return self.node.request("POST", "/v1/Holdfast/Enqueue",
                                     json.dumps({"queue": "mail", "jobs": [{}]}).encode(),
                                     {**JSON, "Authorization": f"Bearer {token}"})[0]

        admin = {"HOLDFAST_TOKEN": self.node.cli(
            "token", "create", "admin", "--data-dir", self.node.data).stdout.strip()}
        token = self.node.cli("token", "create", "mailer", "--allow", "enqueue:mail",
                              env=admin).stdout.strip()
        self.assertEqual(status(token), 200)
        self.node.cli("token", "revoke", "mailer", env=admin)
        self.assertEqual(status(token), 401)

    def check_lost_shards(self):
        before = self.ranking()
        for node in self.others:
            node.kill()
        wait_until(lambda: any(f"No replica answers for {SHARDS} of" in problem["message"]
                               for problem in self.problems()))
        self.assertEqual(self.ranking(), before)
        self.assertEqual(self.node.metrics()["holdfast_outbox_jobs"], 0)


if __name__ == "__main__":
    unittest.main()
