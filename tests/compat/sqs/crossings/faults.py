"""Stops, crashes, backups, clock steps and upgrades of a single node."""

import concurrent.futures
import contextlib
import functools
import http.client
import pathlib
import time
from typing import Any

from tests.compat.sqs.case import (
    HOLDFAST,
    HOUR_S,
    INVALID,
    PROTOCOL,
    RECEIVES,
    Case,
    arn_of,
    binary,
    bodies,
    name_of,
    ordered,
    redrive,
    text,
)
from tests.compat.sqs.lossy_proxy import losing_an_answer
from tests.compat.sqs.sqs_node import finish
from tests.harness.clock import SteppedClock
from tests.harness.process import run, temporary_folder
from tests.harness.wait import wait_until

DAY_S = 86_400
SENDS_MAX = 5000
TYPED = {"MessageAttributes": {"b": binary(b"\xff"), "s": text("t")},
         "MessageSystemAttributes": {"AWSTraceHeader": text("Root=1")}}


def first_wait_ms(message: Any) -> int:
    times = message["Attributes"]
    return int(times["ApproximateFirstReceiveTimestamp"]) - int(times["SentTimestamp"])


class Faults(Case):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(temporary_folder()))

    def crash(self) -> None:
        self.node.kill()
        self.node.start().wait_ready()

    def settings(self, url: str) -> Any:
        return self.tags(url), {name: value for name, value in self.attributes(url).items()
                                if "Timestamp" not in name and "Approximate" not in name}

    def test_a_stop_answers_polls_and_handles_work_on_rows_that_are_not_in_memory(self) -> None:
        node = self.start(shards=1, max_hot_jobs=1000)
        url, fifo, idle = self.create(), self.create_fifo(), self.create()
        for body in "abc":
            self.send(url, body, **TYPED)
        first, second, third = self.receive(url, VisibilityTimeout=0)
        for _ in range(2):
            self.native("Enqueue", queue=name_of(url), jobs=[{"text": "x", "priority": 1}] * 1000)
        self.send_all(fifo, "a1", "a2")
        held, poll = self.take(fifo), self.begin_poll(idle)
        node.stop()
        reply = finish(poll)
        self.assertEqual((reply.status, reply.json), (200, {}))

        node.start().wait_ready()
        self.delete(url, first)
        self.hide(url, second, HOUR_S)
        self.assertEqual(self.counts(url), (2001, 1, 0))
        node.cli("jobs", "delete", "--queue", name_of(url), "--state=ready", "--match=body=x",
                 "--yes")
        again = self.take(url)
        for key in ("MessageId", "MessageAttributes"):
            self.assertEqual(again[key], third[key])
        self.assertEqual(first_wait_ms(again), first_wait_ms(third))
        self.delete(fifo, held)
        self.send_all(fifo, "a1")
        self.assertEqual(bodies(self.receive(fifo)), ["a2"])
        self.sqs.purge_queue(QueueUrl=fifo)
        self.crash()
        self.send_all(fifo, "a1")
        self.assertEqual(bodies(self.receive(fifo)), ["a1"])

    def test_a_stop_answers_each_send_that_it_stores(self) -> None:
        node, url = self.start(), self.create()

        def send_until_stopped() -> int:
            sent = 0
            with contextlib.suppress(OSError, http.client.HTTPException):
                while sent < SENDS_MAX:
                    reply = finish(node.begin_action("SendMessage", QueueUrl=url, MessageBody="x"))
                    if reply.status != 200:
                        self.assertEqual(reply.status, 503, reply.body)
                        break
                    sent += 1
            return sent
        with concurrent.futures.ThreadPoolExecutor() as threads:
            senders = [threads.submit(send_until_stopped) for _ in range(4)]
            wait_until(lambda: self.counts(url)[0] >= 20)
            node.stop()
        node.start().wait_ready()
        self.assertEqual(self.counts(url)[0], sum(sender.result() for sender in senders))

    def test_late_handles_and_purged_ids_work_on_groups_and_keys_that_are_not_in_memory(
            self) -> None:
        node = self.start(shards=1, max_hot_jobs=1000)
        fair, fifo = self.create(), self.create_fifo()
        for group in "ab":
            self.send(fair, group, MessageGroupId=group)
        first, second = self.receive(fair, VisibilityTimeout=0)
        for part in "xy":
            jobs = [{"text": "x", "priority": 1, "group": f"{part}{i}", "dedup_key": f"{part}{i}"}
                    for i in range(1000)]
            for url in (fair, fifo):
                self.native("Enqueue", queue=name_of(url), jobs=jobs)
        self.send_all(fifo, "a1")
        self.sqs.purge_queue(QueueUrl=fifo)
        self.send_all(fifo, "a2")
        node.restart().wait_ready()
        self.hide(fair, first, HOUR_S)
        self.delete(fair, second)
        self.assertEqual(self.counts(fair), (2000, 1, 0))
        self.send_all(fifo, "a1", "a2", "a1")
        self.assertEqual(bodies(self.receive(fifo)), ["a2", "a1"])

    def test_a_letter_on_its_way_arrives_once_after_a_crash_and_both_restores(self) -> None:
        node, backup, data = self.start(), self.folder / "backup", self.folder / "data"
        dead = self.create()
        url = self.create(RedrivePolicy=redrive(dead))
        node.cli("queue", "set", name_of(dead), "--max-jobs=1")
        self.send(dead, "in the way")
        self.send(url, "letter", **TYPED)
        old = self.take(url, VisibilityTimeout=0)
        self.give_up(url)
        node.cli("backup", "create", backup)

        def check() -> Any:
            self.node.cli("queue", "set", name_of(dead), "--max-jobs=0")
            self.wait_visible(dead, 2)
            _, letter = self.receive(dead)
            self.assertEqual((letter["Body"], letter["MessageAttributes"], self.counts(url)),
                             ("letter", old["MessageAttributes"], (0, 0, 0)))
            return letter
        self.crash()
        self.assertEqual(check()["MessageId"], old["MessageId"])
        self.sqs.delete_queue(QueueUrl=dead)
        self.create(name_of(dead))
        node.cli("backup", "restore", backup, "--queue", name_of(dead))
        check()
        run(HOLDFAST, "backup", "restore", backup, "--data-dir", data)
        self.start(data_dir=data)
        letter = check()
        self.assertEqual((letter["Attributes"][RECEIVES], first_wait_ms(letter)),
                         ("2", first_wait_ms(old)))

    def test_a_crash_in_a_move_and_before_a_retry_loses_and_doubles_nothing(self) -> None:
        node, letters = self.start(), [str(number) for number in range(30)]
        dead = self.create()
        url = self.make_letters(dead, *letters)
        with losing_an_answer(node, PROTOCOL) as proxy:
            self.sqs.start_message_move_task(SourceArn=arn_of(dead), MaxNumberOfMessagesPerSecond=9)
            wait_until(lambda: self.counts(url)[0])
            proxy.meanwhile = self.crash
            proxy.sqs.send_message(QueueUrl=url, MessageBody="retried")
        # The crash may fall between a batch, here of one message, and the record of its progress.
        self.assertIn(self.wait_move(dead)["ApproximateNumberOfMessagesMoved"], (29, 30))
        self.wait_visible(url, 31)
        self.assertCountEqual([body for _ in range(4) for body in bodies(self.receive(url))],
                              [*letters, "retried"])
        self.assertEqual(self.counts(dead), (0, 0, 0))

    def test_a_backup_restores_everything_or_single_queues(self) -> None:
        node, backup, data = self.start(), self.folder / "backup", self.folder / "data"
        dead = self.create_fifo()
        origin = self.make_letters(dead, "letter")
        url = self.create_fifo(VisibilityTimeout=77, RedrivePolicy=redrive(dead, 9))
        self.sqs.tag_queue(QueueUrl=url, Tags={"team": "shop"})
        self.send_all(url, "b1")
        self.sqs.purge_queue(QueueUrl=url)
        for body in ("a1", "a2"):
            self.send(url, body, **ordered(body), **TYPED)
        saved, old = self.settings(url), self.take(url)
        node.cli("backup", "create", backup)

        def check(old_handle_error: str) -> None:
            self.assertEqual(self.settings(url), saved)
            messages = self.receive(url)
            self.assertEqual(bodies(messages), ["a1", "a2"])
            self.assertEqual(messages[0]["MessageAttributes"], old["MessageAttributes"])
            for key in ("AWSTraceHeader", *ordered("x")):
                self.assertEqual(messages[0]["Attributes"][key], old["Attributes"][key])
            with self.refused(old_handle_error):
                self.hide(url, old, 0)
        self.sqs.delete_queue(QueueUrl=url)
        node.cli("backup", "restore", backup, "--queue", name_of(url))
        check(INVALID)
        run(HOLDFAST, "backup", "restore", backup, "--data-dir", data)
        self.start(data_dir=data)
        self.send_all(url, "a1")
        check("ReceiptHandleIsInvalid")
        self.send_all(url, "b1")
        self.assertEqual(bodies(self.receive(url)), ["b1"])
        self.sqs.start_message_move_task(SourceArn=arn_of(dead))
        self.assertEqual(self.take(origin)["Body"], "letter")

    def test_clock_steps_end_no_timeout_delay_retention_or_deduplication(self) -> None:
        clock = SteppedClock(self.folder)
        self.start(env=clock.env)
        url, short = self.create_fifo(MessageRetentionPeriod=HOUR_S), self.create()
        self.send_all(url, "a1", "a2")
        self.send(short, DelaySeconds=900)
        held = self.take(url)

        def is_ahead(days: int) -> bool:
            shown = int(self.attributes(self.create())["CreatedTimestamp"])
            return round((shown - time.time()) / DAY_S) == days
        for days in (3, -3):
            self.send(short)
            begin = time.monotonic()
            self.take(short, VisibilityTimeout=1)
            clock.set(days * DAY_S)
            wait_until(functools.partial(is_ahead, days), pause_s=0.5)
            self.assertEqual(self.take(short)["Attributes"][RECEIVES], "2")
            self.assertGreater(time.monotonic() - begin, 0.99)
            self.send_all(url, "a1")
            self.hide(url, held, HOUR_S)
            self.assertEqual((self.counts(url), self.counts(short)[2]), ((1, 1, 0), 1))
