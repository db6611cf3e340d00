"""Work queues that become topics, and the subscribers of a revoked token."""

import pathlib
import shlex
import unittest
from typing import Any

from tests.api.warnings.push_case import PushCase
from tests.api.warnings.warning_case import ORDERED
from tests.harness.process import temporary_folder

LABEL = "holdfast:push:unmatched"
CODE = "work_queue_becomes_topic"
AUDIT = {"queue": "audit", "match": [{"attribute": "type", "values": ["invoice"]}]}


class TopicsTest(PushCase):
    def setUp(self) -> None:
        self.start()

    def labels(self) -> Any:
        return self.quiet("GetQueue", name="q")["labels"]

    def await_jobs(self, queue: str, **wanted: int) -> None:
        def has_them() -> bool:
            counts = self.post("GetQueue", name=queue)[1].get("counts", {})
            return all(int(counts.get(state, 0)) == wanted.get(state, 0)
                       for state in ("ready", "delayed", "reserved", "buried"))

        self.node.wait_until(has_them)

    def convert(self) -> None:
        self.enqueue()
        self.quiet("Push/PutSubscriber", queue="q", subscriber=AUDIT)

    def undo(self) -> None:
        hint = self.node.cli("push", "off", "q").stderr
        self.node.text(hint.split(": holdfast ")[1])

    def test_backlog_and_later_jobs_go_back_to_the_workers(self) -> None:
        self.convert()
        self.quiet("Push/PutSubscriber", queue="q", subscriber=AUDIT)
        self.await_jobs("q", buried=1)
        self.node.kill()
        self.node.start().wait_ready()
        self.enqueue()
        self.enqueue(attributes={"type": "invoice"})
        self.await_jobs("q", buried=2)
        self.await_jobs("audit", ready=1)
        self.undo()
        self.assertEqual((len(self.node.reserve("q", jobs=9)), self.labels()), (2, {}))

    def test_jobs_come_back_from_the_dead_letter_queue(self) -> None:
        self.set_queue(dead_letter_queue="dead")
        self.convert()
        self.await_jobs("dead", ready=1)
        self.undo()
        self.await_jobs("q", ready=1)

    def test_filter_that_comes_later_drops_nothing(self) -> None:
        self.enqueue()
        self.quiet("Push/UpdatePush", queue="q", settings={})
        self.quiet("Push/PutSubscriber", queue="q", subscriber=AUDIT)
        self.await_jobs("q", buried=1)

    def test_queue_that_has_only_a_worker_is_a_work_queue(self) -> None:
        self.quiet("Reserve", queues=["q"], worker={"name": "mailer"})
        self.push_guarded(CODE, "PutSubscriber", subscriber=AUDIT)
        self.enqueue()
        self.await_jobs("q", buried=1)
        self.quiet("Push/DeleteSubscriber", queue="q", name="audit")
        self.push_guarded(CODE, "PutSubscriber", subscriber=AUDIT)

    def test_poller_without_a_name_is_a_worker_too(self) -> None:
        self.enqueue()
        (job,) = self.quiet("Reserve", queues=["q"])["jobs"]
        self.quiet("Delete", leases=[job["lease"]])
        self.push_guarded(CODE, "PutSubscriber", subscriber={"queue": "copies"})
        self.quiet("Push/PutSubscriber", queue="q", subscriber=AUDIT)

    def test_jobs_that_left_without_a_worker_do_not_count(self) -> None:
        self.node.text(f"jobs cancel {self.enqueue()}")
        self.enqueue()
        self.quiet("PurgeQueue", queue="q")
        self.quiet("Push/PutSubscriber", queue="q", subscriber={"queue": "copies"})
        self.enqueue()
        self.await_jobs("q")
        self.quiet("Push/DeletePush", queue="q")
        self.quiet("Push/PutSubscriber", queue="q", subscriber={"queue": "copies"})

    def test_counts_decide_if_a_restart_has_cleared_the_workers(self) -> None:
        self.enqueue()
        self.quiet("Delete", leases=[self.node.reserve("q")[0]["lease"]])
        self.node.restart().wait_ready()
        self.push_guarded(CODE, "PutSubscriber", subscriber={"queue": "copies"})

    def test_new_or_confirmed_topic_drops_unmatched_jobs(self) -> None:
        self.enqueue()
        self.node.text(f"queue set q --label {LABEL}=drop")
        for topic in ("q", "new"):
            self.quiet("Push/PutSubscriber", queue=topic, subscriber=AUDIT)
            self.enqueue(topic)
            self.await_jobs(topic)

    def test_label_is_independent_of_all_others(self) -> None:
        self.convert()
        sqs = {"holdfast:sqs:DelaySeconds": "5"}
        for labels in ({"team": "a"}, sqs):
            self.assertEqual(self.set_queue(labels=labels)["labels"], labels | {LABEL: "keep"})
        self.assertEqual(self.set_queue(labels={LABEL: "drop"})["labels"], sqs | {LABEL: "drop"})

    def test_apply_and_a_restore_keep_the_label(self) -> None:
        folder = pathlib.Path(self.enterContext(temporary_folder()))
        self.convert()
        self.await_jobs("q", buried=1)
        for keys in ("labels: {team: a}", "sqs: {}"):
            (folder / "q.yaml").write_text(f"queues: {{q: {{{keys}, push: {{}}}}}}")
            self.node.text(f"apply -f {folder}/q.yaml")
            self.assertNotIn("unmatched", self.node.text(f"apply -f {folder}/q.yaml"))
        self.node.text(f"backup create {folder}/backup")
        self.node.text("queue delete q")
        self.node.text(f"backup restore {folder}/backup --queue q")
        self.enqueue()
        self.await_jobs("q", buried=2)

    def test_restored_topic_stays_one_although_a_producer_has_recreated_it(self) -> None:
        folder = self.enterContext(temporary_folder())
        self.quiet("Push/PutSubscriber", queue="q", subscriber=AUDIT)
        self.node.text(f"backup create {folder}/backup")
        self.node.text("queue delete q")
        self.enqueue()
        self.node.text(f"backup restore {folder}/backup --queue q")
        self.await_jobs("q")

    def test_queue_without_room_for_the_label_keeps_its_jobs(self) -> None:
        self.set_queue(labels={str(number): "" for number in range(100)})
        self.enqueue()
        self.quiet("Push/PutSubscriber", queue="q", subscriber=AUDIT)
        self.await_jobs("q", buried=1)

    def test_ordered_subscriber_gets_a_copy_without_a_group(self) -> None:
        series = 'holdfast_warnings_total{code="job_without_group"}'
        self.set_queue("audit", **ORDERED)
        for subscriber in (AUDIT, {"queue": "plain"}):
            self.quiet("Push/PutSubscriber", queue="q", subscriber=subscriber)
        self.enqueue()
        self.enqueue(attributes={"type": "invoice"}, group="a")
        self.await_jobs("plain", ready=2)
        self.await_jobs("audit", ready=1)
        self.await_jobs("q")
        self.assertFalse(self.node.metrics().get(series))
        self.enqueue(attributes={"type": "invoice"})
        self.node.await_metric(series, 1)

    def test_revocation_lists_the_subscribers_of_that_token(self) -> None:
        self.quiet("Push/PutSubscriber", queue="q", subscriber={"queue": "theirs"})
        self.use_token("manage:*,work:*,enqueue:*")
        both = [{"queue": "theirs"}, {"queue": "mine"}]
        self.quiet("Push/UpdatePush", queue="q", settings={"subscribers": both})
        self.quiet("Push/PutSubscriber", queue="r", subscriber={"name": "-a b", "queue": "mine"})
        self.node.text("queue set q --push queue:theirs --push renamed=queue:mine")
        self.node.restart().wait_ready()
        revoke = ("token", "revoke", "--data-dir", self.node.data)
        self.assertEqual(self.node.cli(*revoke, "admin").stderr, "")
        lines = self.node.cli(*revoke, "user").stderr.splitlines()[1:]
        self.assertEqual([self.node.cli(*shlex.split(line)[1:]).stdout for line in lines],
                         ["subscriber renamed of queue q removed\n",
                          "subscriber '-a b' of queue r removed\n"])


if __name__ == "__main__":
    unittest.main()
