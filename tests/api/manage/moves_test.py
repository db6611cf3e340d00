"""A move takes each job to its target exactly once, and ends when the last one has arrived."""

import json
import unittest

from tests.api.manage.managed_node import READY, ManagedNode, encode, start_node
from tests.harness.wait import wait_until


def bodies_of(node: ManagedNode, queue: str) -> list[str]:
    return [job["body"] for job in node.jobs(queue, READY, view="JOB_VIEW_FULL")]


class MovesTest(unittest.TestCase):
    def block_move(self, node: ManagedNode, target: str) -> str:
        """Starts a move of 10 jobs, and waits until its target has taken the 4 that fit."""
        node.add_failed("q", 10)
        node.run(f"queue set {target} --max-jobs 4")
        task = node.start_task("MOVE", "q", target_queue=target)
        wait_until(lambda: f"'{target}', which is full" in node.task(task)["error"])
        wait_until(lambda: len(node.jobs(target, READY)) == 4)
        return task

    def test_move_into_a_full_queue_survives_a_crash_and_holds_up_no_other(self) -> None:
        node = start_node(self, shards=4)
        task = self.block_move(node, "full")
        self.assertEqual((node.jobs("q"), node.task(task)["warning"]), ([], ""))
        node.await_metric("holdfast_outbox_jobs", 6)
        node.await_metric("holdfast_outbox_jobs_led", 6)
        wait_until(lambda: node.metrics()["holdfast_outbox_longest_wait_seconds"] > 0)
        self.assertGreater(node.metrics()["holdfast_outbox_bytes"], 0)
        for target in "a", "b", "c", "d":
            node.add_failed("q", 3)
            self.assertEqual(node.await_task(node.start_task("MOVE", "q", target_queue=target)), 3)
            self.assertEqual(len(node.jobs(target, READY)), 3)
        node.kill()
        node.start().wait_ready()
        self.assertEqual(node.task(task)["state"], "TASK_STATE_RUNNING")
        node.run("queue set full --max-jobs 0")
        self.assertEqual(node.await_task(task), 10)
        self.assertEqual(bodies_of(node, "full"), [encode(i) for i in range(10)])
        node.await_metric("holdfast_outbox_jobs", 0)

    def test_jobs_that_have_left_arrive_after_a_cancel(self) -> None:
        node = start_node(self)
        task = self.block_move(node, "full")
        self.assertIn("still arrive", node.cli("task", "cancel", task).stderr)
        node.run("queue set full --max-jobs 0")
        wait_until(lambda: bodies_of(node, "full") == [encode(i) for i in range(10)])

    def test_letters_return_only_to_queues_that_the_creator_may_enqueue_to(self) -> None:
        node = start_node(self, shards=4)
        for queue in "mail", "sms":
            node.run(f"queue set {queue} --max-attempts 1 --dead-letter-queue dead")
            for body in "x", "y":
                node.run(f"enqueue {queue} {body}")
                node.run(f"release --fail {node.run_json(f'reserve {queue}')[0]['lease']}")
        node.run("enqueue dead x")
        wait_until(lambda: len(node.jobs("dead", READY)) == 5)
        root = node.run("token create root").strip()
        allow = "--allow manage:dead,inspect:dead"
        mailer = node.run(f"token create mailer {allow},enqueue:mail", HOLDFAST_TOKEN=root).strip()
        idle = node.run(f"token create idle {allow}", HOLDFAST_TOKEN=root).strip()
        move = "jobs move --queue dead --to-origin"
        self.assertIn("NOT_PERMITTED", node.run(move, 1, HOLDFAST_TOKEN=idle))

        def left(queue: str) -> list[tuple[str, str]]:
            jobs = node.run_json(f"jobs list {queue} --bodies", HOLDFAST_TOKEN=root)
            return sorted((job.get("origin", {}).get("queue", ""), job["body"]) for job in jobs)

        status, text = node.request(
            "POST", "/v1/Manage/StartTask",
            b'{"spec": {"action": "TASK_ACTION_MOVE", "queue": "dead", "state": "JOB_STATE_READY",'
            b'"to_origin": true, "origin_scope": "*", "filter": {"body_prefix": "eA=="}}}',
            {"Content-Type": "application/json", "Authorization": f"Bearer {mailer}"})
        self.assertEqual(status, 200, text)
        self.assertFalse(json.loads(text)["spec"].get("origin_scope"))
        task = node.run_json("task list", HOLDFAST_TOKEN=mailer)[0]["id"]
        ended = node.run_json(f"task wait {task}", HOLDFAST_TOKEN=mailer)
        self.assertEqual((ended["changed_jobs"], ended["skipped_jobs"]), (1, 2))
        self.assertEqual((left("mail"), left("sms")), ([("", "x")], []))
        self.assertEqual(left("dead"), [("", "x"), ("mail", "y"), ("sms", "x"), ("sms", "y")])
        self.assertEqual(node.run_json(f"{move} --rate 20", HOLDFAST_TOKEN=root)["changed_jobs"], 3)
        self.assertEqual((left("dead"), left("sms")), ([("", "x")], [("", "x"), ("", "y")]))
        for flags in "", "--to mail --to-origin":
            node.run(f"jobs move --queue dead {flags}", 2)


if __name__ == "__main__":
    unittest.main()
