"""Timers and messages in the command line, `why`, problems and metrics, and amid other features."""

import concurrent.futures
import contextlib
import http.client
import json
import unittest
from typing import Any

from tests.api.http.http_node import JSON
from tests.api.manage.why_case import HOUR_S, WhyCase

KEY = "--queue", "flows", "--dedup-key", "order-17"


def row(kind: str, name: str, **fields: Any) -> Any:
    return {"kind": f"STEP_KIND_{kind}", "name": name, **fields}


TIMER = row("TIMER", "nudge", delay="3600s")
RECEIVES = row("NOTE", "receives", result={"text": "paid\nvoid"})
CLEANUP = row("ON_ABORT", "on_abort", on_abort={"queue": "undos", "job": {}})


class EventCase(WhyCase):
    def setUp(self) -> None:
        self.start()

    def reserve(self, queue: str = "flows", **fields: Any) -> list[Any]:
        return list(self.node.call("Reserve", queues=[queue], lease="3600s", knows_waits=True,
                                   **fields)["jobs"])

    def complete(self, *steps: Any, queue: str = "flows", mode: str = "SUSPEND",
                 **fields: Any) -> int:
        (job,) = self.reserve(queue, wait="60s")
        if mode == "SUSPEND":
            fields["seen_steps"] = job["step_count"]
        (result,) = self.node.call("Complete", lease=job["lease"], mode=f"COMPLETE_MODE_{mode}",
                                   steps=steps, **fields)["results"]
        self.assertNotIn("error", result)
        return int(job["id"])

    def listen(self, *steps: Any, **job: Any) -> int:
        """Adds a job that waits for its next message."""
        self.add("flows", **job)
        return self.complete(*steps, wait={"wake_after": 1})

    def send(self, job: int, name: str = "paid", **fields: Any) -> Any:
        return self.node.call("SendMessage", job_id=job, name=name, **fields)

    def tree(self, job: int) -> list[str]:
        return [f"{step['name']} {step['kind']} {step['state']}"
                for step in self.ask("jobs", "tree", job)["steps"]]

    def problems(self) -> set[tuple[str, str]]:
        return {(each["queue"], each["kind"]) for each in self.ask("problems") if "queue" in each}


class CommandsTest(EventCase):
    def test_send_by_key_starts_one_job_and_keeps_each_format(self) -> None:
        send = "jobs", "send", *KEY, "--name", "paid"
        self.assertIn("no job with the dedup key", self.cli(*send, codes=[3]).stderr)
        first = self.ask(*send, "--or-enqueue", "cart", "--priority", 7, "--data", "false",
                         "--message-id", "a")
        job = first["id"]
        self.assertTrue(first["enqueued"])
        self.assertEqual(self.cli(*send, "--or-enqueue", "x", "--data", "yes", "--message-id",
                                  "a").stdout, f"{job} has the message\n")
        for _ in range(2):
            self.send(job, data={"json": {"cents": 5}}, request_id="once")
        shown = self.ask("jobs", "show", job)
        self.assertEqual((shown["body"], shown["priority"]), ("cart", 7))
        steps = self.ask("jobs", "tree", job)["steps"]
        self.assertEqual([(step["state"], step["result"]["format"]) for step in steps],
                         [("arrived", "json"), ("repeat", "text"), ("arrived", "json")])
        self.assertEqual(json.loads(steps[2]["result"]["value"]), {"cents": 5})
        self.cli("jobs", "cancel", job)
        self.cli("jobs", "send", job, "--name", "paid", codes=[3])

    def test_wrong_arguments_change_nothing(self) -> None:
        job = self.listen(RECEIVES)
        for words in ([], [job, *KEY], [job, "--or-enqueue", "x"], [job, "--delay", "1h"],
                      [job, "--message-id", ""], [job, "--data", "{", "--data-format", "json"]):
            self.cli("jobs", "send", "--name", "paid", *words, codes=[2])
        self.assertIn("jobs send", self.cli("jobs", "finish", job, codes=[1]).stderr)
        self.assertEqual(self.tree(job), ["paid receive waiting", "void receive waiting"])

    def test_kick_repeats_only_the_named_step(self) -> None:
        self.add("flows")
        failure = {"type": "Declined", "message": "no funds"}
        job = self.complete(*(row("ERROR", name, failure=failure, result={"text": "opaque"})
                              for name in ("card", "wallet")), mode="BURY")
        self.assertRegex(self.cli("jobs", "tree", job).stdout,
                         r"card +value +failed +Declined: no funds\n")
        self.cli("jobs", "kick", job, job + 1, "--step", "card", codes=[2])
        self.assertIn("wallet", self.cli("jobs", "kick", job, "--step", "typo", codes=[1]).stderr)
        self.cli("jobs", "kick", "--step", "card", job)
        self.assertEqual([step.get("reset") for step in self.ask("jobs", "tree", job)["steps"]],
                         [True, None])

    def test_only_an_explicit_request_ends_a_sleep(self) -> None:
        self.add("flows", 2)
        sleepers = [self.complete(row("SLEEP", "nap", delay="3600s"), delay="3600s") for _ in "ab"]
        timed = self.listen(TIMER)
        self.send(sleepers[0])
        self.assertEqual(self.tree(sleepers[0]), ["nap sleep sleeping", "paid message arrived"])
        kick = "kick", "flows", "--from", "delayed"
        self.assertEqual(self.ask(*kick), {"kicked": 0, "skipped_sleeping": 3})
        self.assertIn("--include-sleeping", self.cli(*kick).stderr)
        retry = "jobs", "retry", "--queue", "flows", "--state", "delayed"
        self.assertIn("Sleeping workflows are skipped", self.cli(*retry).stderr)
        self.assertEqual(self.counts("flows"), {"delayed": 3})
        self.assertEqual([job["id"] for job in
                          self.ask("jobs", "list", "flows", "--state", "suspended")], [timed])
        self.cli(*retry, "--id", sleepers[0])
        self.assertEqual(self.ask(*kick, "--include-sleeping")["kicked"], 1)
        self.assertEqual(self.counts("flows"), {"ready": 2, "delayed": 1})


class WhyTest(EventCase):
    def test_message_and_timer_have_their_names(self) -> None:
        (job,) = self.add("flows")
        self.send(job, "payed")
        self.complete(TIMER, RECEIVES, wait={"wake_after": 1}, unread_messages=1)
        self.assertIn("message paid or void, and has 1 other message",
                      self.expect(job, "message", since=True)["message"])
        self.assertIn("timer nudge",
                      self.expect(job, "timer", since=True, until_s=HOUR_S, place=1)["message"])
        self.add("flows", delay="7200s")
        self.assertEqual([(each["kind"], int(each["job_id"])) for each in self.causes("flows")],
                         [("children", job), ("delay", 0)])
        self.lift(job, DATA="1")
        self.assertEqual(self.tree(job),
                         ["payed message arrived", "nudge timer waiting", "paid message arrived"])
        self.complete(mode="DELETE", seen_steps=4, unread_messages=1)
        self.node.await_metric('holdfast_queue_unread_messages_total{queue="flows"}', 1)

    def test_approval_is_no_missing_worker(self) -> None:
        queues = {"approvals": {"ttl": "3600s"}, "typo": {}, "worked": {"ttl": "3600s"}}
        for queue in queues:
            self.cli("queue", "set", queue, "--alert-age", "1s")
        self.add("worked")
        self.complete(queue="worked", mode="DELETE")
        self.add("flows")
        root = self.complete(children=[{"step": queue, "queue": queue, "job": job}
                                       for queue, job in queues.items()])
        self.expect(root, "answer", since=True, until_s=HOUR_S, needs_action=True, place=1)
        self.node.wait_until(lambda: self.problems() >= {
            ("approvals", "queue_awaits_answers"), ("typo", "queue_no_workers"),
            ("worked", "queue_no_workers")})
        self.assertNotIn(("approvals", "queue_no_workers"), self.problems())
        self.node.await_metric('holdfast_queue_awaits_answers{queue="approvals"}', 1)
        self.lift(root, ANSWER="yes")
        self.node.wait_until(lambda: "approvals call done" in self.tree(root))

    def test_old_workers_are_a_problem_until_a_new_one_connects(self) -> None:
        self.cli("queue", "set", "flows", "--group-failure", "wait")
        jobs = [self.listen(), self.listen(group="g")]
        (behind,), (plain,) = self.add("flows", group="g"), self.add("flows")
        for job in jobs:
            self.send(job)
        self.assert_runs("flows", plain)
        self.assert_stands("flows")
        self.expect(jobs[1], "workers_too_old", needs_action=True)
        self.assertIn("set aside", self.expect(behind, "group_suspended")["message"])
        self.assertIn("2 set aside", self.ask("why", "flows")["summary"])
        self.node.wait_until(lambda: ("flows", "workers_too_old") in self.problems())
        self.node.await_metric('holdfast_queue_set_aside_jobs{queue="flows"}', 2)
        (taken,) = self.reserve(worker={"name": "new"})
        jobs.remove(int(taken["id"]))
        self.expect(jobs[0], "workers_busy")
        self.node.wait_until(lambda: ("flows", "workers_too_old") not in self.problems())

    def test_child_that_waits_for_its_descendants_is_not_missing(self) -> None:
        self.add("flows")
        ids = []
        for parent, queue in ("flows", "middle"), ("middle", "leaves"):
            self.cli("queue", "set", queue, "--cancel", "wait")
            ids.append(self.complete(queue=parent,
                                     children=[{"step": "s", "queue": queue, "job": {}}]))
        leaf = self.take("leaves")
        self.cli("jobs", "cancel", ids[1])
        self.expect(ids[0], "descendants", place=1)
        self.expect(int(leaf["id"]), "cancelling", since=True, until_s=HOUR_S)
        self.node.await_metric("holdfast_outbox_longest_wait_seconds", 0)
        self.assertEqual(self.reserve(), [])
        self.node.post("Holdfast/Release", 404, leases=[leaf["lease"]])
        self.assert_runs("flows", ids[0])


class CrossingsTest(EventCase):
    def test_job_that_is_set_aside_obeys_a_pause_and_max_reserved(self) -> None:
        for job in [self.listen(), self.listen()]:
            self.send(job)
        self.assert_stands("flows")
        self.cli("queue", "set", "flows", "--max-reserved", 1)
        self.cli("pause", "flows")
        self.assertEqual(self.reserve(), [])
        self.cli("resume", "flows")
        self.assertEqual([len(self.reserve(max_jobs=2)) for _ in "ab"], [1, 0])

    def test_each_way_of_removal_adds_one_cleanup(self) -> None:
        removals = (["purge", "flows", "--state", "delayed", "--accept", "purge_removes_more"],
                    ["purge", "flows", "--yes"], ["queue", "delete", "flows", "--yes"])
        for removal in removals:
            self.listen(CLEANUP, TIMER)
            self.send(self.listen(CLEANUP))
            self.assert_stands("flows")
            self.cli(*removal)
            for _ in "ab":
                self.take("undos")
        self.assertEqual(self.counts("undos"), {"reserved": 6})
        self.cli("backup", "create", self.node.folder / "audited")

    def test_cleanup_of_a_purged_job_waits_in_transit_for_room(self) -> None:
        self.cli("queue", "set", "undos", "--max-jobs", 1)
        self.add("undos")
        self.listen(CLEANUP, TIMER)
        self.cli("purge", "flows", "--yes")
        (pair,) = self.node.wait_until(lambda: self.ask("transit", "list", "undos"))
        self.assertEqual((pair["target_queue"], pair["jobs"]), ("undos", 1))
        self.assertIn("1 job is in transit from purged workflows", str(self.causes("undos")))
        self.cli("transit", "delete", "flows", "undos", "--all", codes=[1])
        self.cli("queue", "set", "undos", "--max-jobs", 2)
        self.node.wait_until(lambda: self.counts("undos") == {"ready": 2})

    def test_waiting_job_is_neither_moved_nor_replaced(self) -> None:
        key = {"dedup_key": "k", "dedup_scope": "DEDUP_SCOPE_DONE"}
        job = self.listen(**key)
        self.add("flows", on_repeat="ON_REPEAT_REPLACE", **key)
        self.cli("jobs", "move", "--queue", "flows", "--state", "delayed", "--to", "other")
        self.send(job)
        self.assertEqual(int(self.reserve()[0]["id"]), job)

    def test_full_queue_or_disk_stops_new_jobs_but_no_small_message(self) -> None:
        job = self.listen(TIMER)
        self.cli("queue", "set", "flows", "--max-jobs", 1)
        new = {"key": {"queue": "flows", "dedup_key": "new"}, "name": "paid", "or_enqueue": {}}
        self.node.post("Holdfast/SendMessage", 507, **new)
        self.send(job, data={"text": "x" * (256 << 10)})
        self.node.post("Holdfast/SendMessage", 400, job_id=job, name="paid",
                       data={"text": "x" * ((256 << 10) + 1)})
        self.node.settings["min_free_bytes"] = "1000TiB"
        self.node.restart().wait_ready()
        self.node.wait_until(lambda: "disk_full" in str(self.ask("problems")))
        self.node.post("Holdfast/SendMessage", 507, **new)
        self.node.post("Holdfast/SendMessage", 507, job_id=job, name="paid",
                       data={"text": "x" * 5000})
        self.send(job)
        self.assertEqual(self.reserve()[0]["unread_messages"], 2)

    def test_graceful_stop_stores_exactly_the_acknowledged_messages(self) -> None:
        job = self.listen()
        acknowledged: list[str] = []
        address = self.node.ports()["http"]

        def send_until_stopped(sender: str) -> None:
            with contextlib.closing(http.client.HTTPConnection(address, timeout=60)) as connection:
                for name in (f"{sender}{i}" for i in range(300)):
                    connection.request("POST", "/v1/Holdfast/SendMessage",
                                       json.dumps({"job_id": job, "name": name}), JSON)
                    response = connection.getresponse()
                    response.read()
                    if response.status != 200:
                        return
                    acknowledged.append(name)

        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            senders = [pool.submit(send_until_stopped, sender) for sender in "abc"]
            self.node.wait_until(lambda: len(acknowledged) >= 10)
            self.node.stop()
        for sender in senders:
            with contextlib.suppress(ConnectionError):
                sender.result()
        self.node.start().wait_ready()
        rows = self.node.call("ListSteps", job_id=job)["steps"]
        self.assertCountEqual([each["name"] for each in rows], acknowledged)
        self.assertEqual(self.reserve()[0]["unread_messages"], len(acknowledged))

    def test_sender_needs_enqueue_and_room_in_its_quota(self) -> None:
        job = self.listen(dedup_key="order-17", dedup_scope="DEDUP_SCOPE_DONE")
        admin = self.cli("token", "create", "admin", "--data-dir", self.node.data).stdout.strip()

        def sends(name: str, *flags: object) -> list[int]:
            token = self.cli("token", "create", name, "--allow", *flags,
                             env={"HOLDFAST_TOKEN": admin}).stdout.strip()
            return [self.node.request(
                "POST", "/v1/Holdfast/SendMessage",
                json.dumps({**target, "name": name, "data": {"text": "x" * 9000}}),
                {**JSON, "Authorization": f"Bearer {token}"})[0] for target in (
                    {"job_id": job}, {"key": {"queue": "flows", "dedup_key": "order-17"}})]

        self.assertEqual(sends("stranger", "enqueue:other"), [404, 404])
        self.assertEqual(sends("viewer", "inspect:flows,work:flows"), [403, 403])
        self.assertEqual(sends("shop", "enqueue:flows"), [200, 200])
        self.assertEqual(sends("small", "enqueue:flows", "--max-stored-bytes", "1KiB"), [429, 429])
        self.assertEqual(self.tree(job), ["shop message arrived"] * 2)


if __name__ == "__main__":
    unittest.main()
