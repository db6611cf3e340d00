"""A queue has one set of settings, whether SQS, Holdfast's API or `holdfast apply` writes them."""

import concurrent.futures
import datetime
import json
import pathlib
import subprocess
from typing import Any

from tests.compat.sqs.case import (
    HOUR_S,
    INVALID,
    Case,
    arn_of,
    bodies,
    entries,
    name_of,
    new_name,
    ordered,
    redrive,
)
from tests.harness.process import temporary_folder
from tests.harness.wait import wait_until

TIMEOUT, RETENTION = "VisibilityTimeout", "MessageRetentionPeriod"
MAY_RESET = {"HOLDFAST_SILENCE_WARNINGS": "omitted_setting_reset"}
LABEL = f"holdfast:sqs:{TIMEOUT}"
DAY_S = 24 * HOUR_S


class SettingsCase(Case):
    def setUp(self) -> None:
        super().setUp()
        self.folder = pathlib.Path(self.enterContext(temporary_folder()))

    def options(self, url: str) -> Any:
        queue = self.native("GetQueue", name=name_of(url))
        queue.get("labels", {}).pop("holdfast:applied", None)  # apply's record is no setting
        return queue | dict.fromkeys(
            ("name", "create_time", "update_time", "revision", "shard", "counts", "totals",
             "oldest_ready_age"))

    def both(self, url: str) -> tuple[str, int]:
        """The lease and the visibility timeout."""
        return self.options(url)["default_lease"], int(self.attributes(url, TIMEOUT)[TIMEOUT])

    def age_at(self, job: str, field: str) -> int:
        """The seconds from the job's enqueue to one of its times."""
        found = self.native("Peek", job_id=job)["job"]
        begin, end = (datetime.datetime.fromisoformat(found[key]) for key in ("create_time", field))
        return round((end - begin).total_seconds())

    def set_lease(self, url: str, lease: str, *flags: str) -> None:
        self.node.cli("queue", "set", name_of(url), "--default-lease", lease, *flags)

    def apply(self, queues: Any, code: int = 0, **env: str) -> subprocess.CompletedProcess[str]:
        """`queues` is the file's text, or a dict with its queues."""
        text = queues if isinstance(queues, str) else json.dumps({"queues": queues})
        return self.node.cli("apply", "-f", "-", stdin=text, codes=[code], env=env)

    def apply_twice(self, queues: Any, **env: str) -> None:
        self.assertEqual(self.apply(queues, **env).stderr, "")
        self.assertEqual(self.apply(queues, **env).stdout, "no changes\n")


class Leases(SettingsCase):
    def test_a_lease_is_the_visibility_timeout(self) -> None:
        for url in (new_name(), self.create(), self.create(VisibilityTimeout=0)):
            for lease, seconds in (("600s", 600), ("60s", 60), ("1.500s", 2), ("86400s", 43_200)):
                self.set_lease(url, lease)
                self.assertEqual(self.both(url), (lease, seconds))
            self.set_lease(url, "60s", "--label", "team=video")
            self.assertEqual((self.both(url), self.tags(url)), (("60s", 60), {"team": "video"}))

    def test_a_receive_uses_the_lease(self) -> None:
        name = new_name()
        self.set_lease(name, "10h")
        job, = self.node.ask("enqueue", name, "x")
        self.take(name, VisibilityTimeout=None)
        self.assertAlmostEqual(self.age_at(job["id"], "lease_expire_time"), 10 * HOUR_S,
                               delta=HOUR_S)
        self.assertFalse(self.options(name).get("labels"))

    def test_a_visibility_timeout_is_the_lease(self) -> None:
        url = self.create()
        self.assertEqual(self.both(url), ("30s", 30))
        for seconds, lease in ((60, "60s"), (30, "30s"), (600, "600s"), (0, "600s")):
            self.configure(url, VisibilityTimeout=seconds)
            self.assertEqual(self.both(url), (lease, seconds))
        self.set_lease(url, "24h")
        self.configure(url, VisibilityTimeout=43_200)
        self.assertEqual(self.both(url), ("86400s", 43_200))

    def test_a_client_that_resets_all_options_keeps_the_timeout(self) -> None:
        for mask in ("*", "defaultLease"):
            url = self.create(VisibilityTimeout=600)
            queue = {"name": name_of(url), "default_lease": "60s", "max_jobs": 9}
            self.native("UpdateQueue", queue=queue, update_mask=mask)
            self.assertEqual(self.both(url), ("60s", 600))
            self.native("UpdateQueue", queue=queue | {"default_lease": "90s"}, update_mask=mask)
            self.assertEqual(self.both(url), ("90s", 90))

    def test_writing_back_a_queue_changes_the_timeout_only_with_the_lease(self) -> None:
        for mask in ({}, {"update_mask": "*"}):
            url = self.create()
            # Version 0.2 stores a timeout only in the label.
            self.native("UpdateQueue", update_mask="defaultLease,labels",
                        queue={"name": name_of(url), "labels": {LABEL: "600"}})
            for change, both in (({"max_jobs": 5}, ("60s", 600)),
                                 ({"default_lease": "90s"}, ("90s", 90))):
                queue = self.native("GetQueue", name=name_of(url))
                self.native("UpdateQueue", queue=queue | change, **mask)
                self.assertEqual(self.both(url), both)

    def test_queues_that_version_0_2_stored_keep_their_timeouts(self) -> None:
        stored = {"ttl": f"{4 * DAY_S}s", "expiry_action": "EXPIRY_ACTION_DELETE",
                  "retry_policy": self.options(self.create())["retry_policy"]}
        self.native("UpdateQueue", queue={"name": "old-plain", **stored})
        self.native("UpdateQueue", queue={"name": "old-slow", "labels": {LABEL: "600"}, **stored})
        plain, slow = (self.sqs.get_queue_url(QueueName=name)["QueueUrl"]
                       for name in ("old-plain", "old-slow"))
        declared: Any = {"old-plain": {"sqs": {}}, "old-slow": {"sqs": {TIMEOUT: 600}}}
        self.assertEqual(self.create("old-plain", VisibilityTimeout=30), plain)
        self.assertEqual(self.create("old-slow", VisibilityTimeout=600), slow)
        self.assertEqual((self.both(plain), self.both(slow)), (("60s", 30), ("60s", 600)))
        for url in (plain, slow):
            self.assertEqual(self.options(url)["group_balance"], "0")
            self.set_lease(url, "60s")
            self.assertEqual(self.options(url)["labels"], {LABEL: "60"})
        self.apply_twice(declared, **MAY_RESET)
        self.assertEqual(self.options(slow), self.options(self.create(VisibilityTimeout=600)))

    def test_creating_again_with_the_default_succeeds_for_a_native_queue(self) -> None:
        name = new_name()
        self.set_lease(name, "10m")
        for seconds in (30, 600):
            self.create(name, VisibilityTimeout=seconds)
        with self.refused("QueueNameExists", TIMEOUT):
            self.create(name, VisibilityTimeout=31)
        self.assertEqual(self.both(name), ("600s", 600))


class EarlyProducers(SettingsCase):
    def test_create_queue_configures_a_queue_that_an_enqueue_made(self) -> None:
        for suffix, kind in (("", {}), (".fifo", {"FifoQueue": "true"})):
            early, fresh = new_name() + suffix, new_name() + suffix
            for body in ("a1", "a2"):
                self.node.cli("enqueue", early, body, "--group=a")
            for name in (early, fresh):
                self.sqs.create_queue(QueueName=name, tags={"team": "growth"},
                                      Attributes={TIMEOUT: "300", **kind})
            self.assertEqual(self.options(early), self.options(fresh))
            self.assertEqual((self.both(early), self.tags(early)),
                             (("300s", 300), {"team": "growth"}))
            self.assertEqual(bodies(self.receive(early)), ["a1", "a2"])

    def test_a_rejected_call_changes_nothing_and_only_one_rival_wins(self) -> None:
        name = new_name()
        self.node.cli("enqueue", name, "x")
        before = self.options(name)
        with self.refused(INVALID, "does not exist"):
            self.create(name, VisibilityTimeout=5, RedrivePolicy=redrive("missing"))
        self.assertEqual(self.options(name), before)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            calls = {seconds: pool.submit(self.create, name, VisibilityTimeout=seconds)
                     for seconds in range(1, 5)}
        winner, = (seconds for seconds, call in calls.items() if call.exception() is None)
        self.assertEqual(self.both(name), (f"{winner}s", winner))


class DeclaredQueues(SettingsCase):
    def test_apply_gives_the_result_of_create_queue(self) -> None:
        fifo = {"FifoQueue": True, "ContentBasedDeduplication": True,
                "DeduplicationScope": "messageGroup", "FifoThroughputLimit": "perMessageGroupId"}
        for suffix, kind in (("", {}), (".fifo", fifo)):
            prefix = new_name()
            made, declared, dead = (f"{prefix}-{part}{suffix}" for part in ("m", "d", "dead"))
            given = {TIMEOUT: 300, RETENTION: 600, "DelaySeconds": 5, "MaximumMessageSize": 2048,
                     "RedrivePolicy": redrive(dead, 4), **kind}
            allow = {"redrivePermission": "byQueue",
                     "sourceQueueArns": [arn_of(made), arn_of(declared)]}
            queues: Any = {declared: {"sqs": given | {"Tags": {"team": "shop"}}},
                           dead: {"sqs": {"RedriveAllowPolicy": allow, **kind}}}
            self.apply_twice(queues)
            self.sqs.create_queue(QueueName=made, tags={"team": "shop"},
                                  Attributes={key: str(value) for key, value in given.items()})
            self.assertEqual(self.options(declared), self.options(made))

            exported = self.node.cli("export", "--prefix", prefix).stdout
            self.assertEqual(self.apply(exported).stdout, "no changes\n")
            self.sqs.delete_queue(QueueUrl=declared)
            self.apply_twice(exported)
            self.assertEqual(self.options(declared), self.options(made))

            queues[declared]["sqs"]["RedrivePolicy"] = {"deadLetterTargetArn": dead,
                                                        "maxReceiveCount": 4}
            self.apply_twice(queues)
            self.create(declared, **given)

    def test_other_keys_add_to_the_attributes(self) -> None:
        name = new_name()
        self.apply_twice({name: {"sqs": {"DelaySeconds": 20 * DAY_S}, "ttl": "30d", "max-jobs": 9,
                                 "default-lease": "1m", "labels": {"a": "b"}}})
        self.assertEqual((self.both(name), self.tags(name), self.options(name)["max_jobs"]),
                         (("60s", 60), {"a": "b"}, "9"))
        self.apply_twice({name: {"sqs": None}}, **MAY_RESET)
        self.assertEqual(self.options(name), self.options(self.create()))

    def test_a_file_without_the_key_keeps_the_timeout_unless_it_has_a_lease(self) -> None:
        name = name_of(self.create(VisibilityTimeout=300))
        self.apply_twice({name: {"max-jobs": 9}}, **MAY_RESET)
        self.assertEqual(self.both(name), ("300s", 300))
        for lease, seconds in (("600s", 600), ("60s", 60)):
            self.apply_twice({name: {"default-lease": lease}}, **MAY_RESET)
            self.assertEqual(self.both(name), (lease, seconds))
        rivals = {name: {"default-lease": "10m", "labels": {LABEL: "60"}}}
        self.assertIn("a visibility timeout of 60 s from its label", self.apply(rivals).stderr)
        self.assertEqual(self.both(name), ("600s", 60))

    def test_waiting_fifo_messages_keep_their_retention_but_get_the_new_delay(self) -> None:
        name = name_of(self.create_fifo(DelaySeconds=900))
        job = self.send(name, "a1", **ordered("a1"))["SequenceNumber"]
        declared = {name: {"sqs": {"FifoQueue": True, RETENTION: 6 * HOUR_S}}}
        self.assertRegex(self.apply(declared, code=1).stderr, "DelaySeconds.*omitted_setting_reset")
        self.apply_twice(declared, **MAY_RESET)
        self.send(name, "a2", **ordered("a2"))
        self.assertEqual(self.age_at(job, "expire_time"), 4 * DAY_S)
        self.assertEqual(bodies(wait_until(lambda: self.receive(name, WaitTimeSeconds=20))),
                         ["a1", "a2"])

    def test_a_mistake_is_named_with_its_line(self) -> None:
        denying = self.create(RedriveAllowPolicy='{"redrivePermission": "denyAll"}')
        for name, lines, error in (
                ("q", "VisibilityTimeout: 5m", "4: VisibilityTimeout: '5m' is not a whole number"),
                ("q", "visibility_timeout: 5", "4: visibility_timeout: unknown key"),
                ("q", "QueueArn: x", "4: QueueArn: unknown key"),
                ("q", "FifoQueue: true", "4: FifoQueue: only a FIFO queue"),
                ("q.fifo", "DelaySeconds: 1", "3: sqs: a queue whose name ends in .fifo needs"),
                ("q.fifo", "FifoQueue: no", "4: FifoQueue: must be true"),
                ("a.b", "DelaySeconds: 1", "2: a.b: an SQS queue's name"),
                ("q", "SqsManagedSseEnabled: true", "4: SqsManagedSseEnabled: Holdfast neither"),
                ("q", "Tags:\n        'holdfast:a': b", "5: .*reserved"),
                ("q", "DelaySeconds: 345600", "4: DelaySeconds: .*could expire"),
                ("q", f"{RETENTION}: 60\n    ttl: 1h", f"5: ttl: {RETENTION} on line 4 sets this"),
                ("q", "RedrivePolicy: {maxReceiveCount: 1}", "4: RedrivePolicy: .*mandatory"),
                ("q", "RedrivePolicy: {deadLetterTargetArn: none}", "4: .*does not exist"),
                ("q", "RedrivePolicy: {deadLetterTargetArn: a.fifo}", "4: .*same type"),
                ("q", f"RedrivePolicy: {redrive(denying)}", "4: .*does not allow this queue")):
            with self.subTest(lines):
                done = self.apply(f"queues:\n  {name}:\n    sqs:\n      {lines}\n", code=2)
                self.assertRegex(done.stderr, f":{error}")


class LongDelays(SettingsCase):
    def test_a_flag_allows_delays_that_end_before_the_retention(self) -> None:
        with self.refused("InvalidAttributeValue", "--sqs-max-delay"):
            self.create(DelaySeconds=901)
        self.start(sqs_max_delay="7d")
        url = self.create(MessageRetentionPeriod=DAY_S)
        sent = self.sqs.send_message_batch(QueueUrl=url, Entries=entries(*(
            {"MessageBody": "x", "DelaySeconds": delay} for delay in (DAY_S - 60, DAY_S - 59))))
        self.assertEqual(self.outcomes(sent), ["ok", "InvalidParameterValue"])
        with self.refused(INVALID, f"<= {7 * DAY_S}"):
            self.send(url, DelaySeconds=7 * DAY_S + 1)
        self.assertEqual(self.counts(url), (0, 0, 1))

        fifo = self.create_fifo(DelaySeconds=HOUR_S)
        job = self.send(fifo, **ordered("a1"))["SequenceNumber"]
        self.assertEqual(self.age_at(job, "ready_time"), HOUR_S)
        for change in ({RETENTION: HOUR_S}, {"DelaySeconds": 4 * DAY_S}):
            with self.refused("InvalidAttributeValue", RETENTION):
                self.configure(fifo, **change)
        self.node.cli("queue", "set", name_of(fifo), "--ttl=1h")
        with self.refused(INVALID, "could expire"):
            self.send(fifo, **ordered("a2"))
        self.node.cli("queue", "set", name_of(fifo), "--ttl=0")
        self.send(fifo, **ordered("a2"))
        self.assertEqual(self.counts(fifo), (0, 0, 2))
