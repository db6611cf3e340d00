"""What an operator does to a queue that SQS clients use."""

import datetime
import json

from tests.compat.sqs.case import (
    HOUR_S,
    INVALID,
    NO_QUEUE,
    RECEIVES,
    Case,
    arn_of,
    bodies,
    name_of,
    new_name,
    redrive,
)
from tests.compat.sqs.sqs_node import finish, json_headers
from tests.harness.wait import PATIENCE_S


class Features(Case):
    def set_options(self, url: str, *flags: str) -> None:
        """Also changes an attribute, which must leave the options alone."""
        self.node.cli("queue", "set", name_of(url), *flags)
        self.configure(url, VisibilityTimeout=100)

    def test_a_poll_whose_client_hung_up_leaves_no_trace(self) -> None:
        url = self.create(RedrivePolicy=redrive(self.create()))
        self.begin_poll(url).close()
        self.send(url)
        self.assertEqual(self.take(url)["Attributes"][RECEIVES], "1")

    def test_a_hand_out_that_is_given_back_leaves_no_count_time_or_void_handle(self) -> None:
        def hand_out_in_vain() -> None:
            request = {"queues": [name_of(url)], "request_id": new_name()}
            self.assertEqual(len(self.native("Reserve", note_start=True, **request)["jobs"]), 1)
            self.native("Reserve", give_back=True, **request)
        url = self.create(RedrivePolicy=redrive(self.create(), 2))
        self.send(url)
        hand_out_in_vain()
        self.assertNotIn("first_start_time", self.node.ask("peek", name_of(url)))
        message = self.take(url, VisibilityTimeout=0)
        self.assertEqual(message["Attributes"][RECEIVES], "1")
        hand_out_in_vain()
        self.assertEqual(self.counts(url), (1, 0, 0))
        self.delete(url, message)
        self.assertEqual(self.counts(url), (0, 0, 0))

    def test_a_repeated_attempt_restarts_the_timeout(self) -> None:
        def end_of_timeout() -> datetime.datetime:
            message, = self.receive(url, ReceiveRequestAttemptId="r")
            job = self.node.ask("jobs", "show", message["Attributes"]["SequenceNumber"])
            return datetime.datetime.fromisoformat(job["lease_expire_time"])
        url = self.create_fifo()
        self.send_all(url, "a1")
        self.assertLess(end_of_timeout(), end_of_timeout())
        self.assertEqual(self.native("GetQueue", name=name_of(url))["dedup_window"], "300s")

    def test_an_attempt_whose_client_hung_up_can_be_repeated(self) -> None:
        url, attempt = self.create_fifo(), {"ReceiveRequestAttemptId": "r"}
        self.begin_poll(url, **attempt).close()
        self.send_all(url, "a1")
        self.assertEqual(self.take(url, **attempt)["Attributes"][RECEIVES], "1")

    def test_a_reused_invocation_id_loses_no_other_message(self) -> None:
        urls = [self.create() for _ in range(3)]
        headers = json_headers("SendMessage") | {"amz-sdk-invocation-id": "reused"}
        for url in urls:
            for body in "aab":
                request = json.dumps({"QueueUrl": url, "MessageBody": body}).encode()
                finish(self.node.begin("POST", "/", request, headers))
            self.assertEqual(bodies(self.receive(url)), ["a", "b"])

    def test_a_message_stays_hidden_after_its_connection_closes(self) -> None:
        url = self.create()
        self.send(url)
        finish(self.node.begin_action("ReceiveMessage", QueueUrl=url, VisibilityTimeout=HOUR_S))
        self.assertEqual(self.receive(url, WaitTimeSeconds=1), [])

    def test_a_poll_outlasts_a_pause_a_purge_and_new_settings(self) -> None:
        url = self.create()
        self.send(url, "purged")
        self.node.cli("pause", name_of(url))
        poll = self.begin_poll(url)
        self.configure(url, VisibilityTimeout=100)
        self.sqs.purge_queue(QueueUrl=url)
        self.send(url, "kept")
        self.assertEqual((self.receive(url), self.counts(url)), ([], (1, 0, 0)))
        self.node.cli("resume", name_of(url))
        self.assertEqual(bodies(finish(poll).json["Messages"]), ["kept"])

    def test_a_poll_ends_and_does_not_recreate_its_deleted_queue(self) -> None:
        url = self.create()
        poll = self.node.begin_action("ReceiveMessage", QueueUrl=url, WaitTimeSeconds=1)
        self.counts(url)
        self.node.cli("queue", "delete", name_of(url))
        self.assertIn(finish(poll).json.get("__type"), (None, f"com.amazonaws.sqs#{NO_QUEUE}"))
        with self.refused(NO_QUEUE):
            self.send(url)

    def test_a_recreated_queue_has_no_old_groups_ids_or_handles(self) -> None:
        url = self.create_fifo()
        self.send_all(url, "a1")
        old = self.take(url)
        self.sqs.delete_queue(QueueUrl=url)
        self.create(name_of(url), FifoQueue="true")
        self.send_all(url, "a1")
        self.delete(url, old)
        self.assertEqual(bodies(self.receive(url)), ["a1"])

    def test_a_cancelled_message_keeps_its_group_until_it_is_deleted(self) -> None:
        url = self.create_fifo()
        self.send_all(url, "a1", "a2")
        message = self.take(url)
        self.node.cli("jobs", "cancel", int(message["Attributes"]["SequenceNumber"]))
        self.hide(url, message, HOUR_S)
        self.assertEqual(self.receive(url), [])
        poll = self.begin_poll(url)
        self.delete(url, message)
        self.assertEqual(bodies(finish(poll).json["Messages"]), ["a2"])

    def test_a_cancelled_message_frees_its_group_under_cancel_now(self) -> None:
        url = self.create_fifo()
        self.set_options(url, "--cancel=now")
        self.send_all(url, "a1", "a2")
        message, poll = self.take(url), self.begin_poll(url)
        self.node.cli("jobs", "cancel", int(message["Attributes"]["SequenceNumber"]))
        self.assertEqual(bodies(finish(poll).json["Messages"]), ["a2"])
        with self.refused(INVALID):
            self.hide(url, message, 5)
        self.delete(url, message)

    def test_a_purge_frees_a_group_whose_message_is_in_flight(self) -> None:
        url = self.create_fifo()
        self.send_all(url, "a1", "a2")
        purged = self.take(url)
        self.sqs.purge_queue(QueueUrl=url)
        self.send_all(url, "a1")
        self.delete(url, purged)
        self.assertEqual(bodies(self.receive(url)), ["a1"])

    def test_a_message_that_a_worker_buries_returns_to_its_place_after_a_kick(self) -> None:
        url = self.create_fifo()
        self.send_all(url, "a1", "a2")
        self.node.cli("bury", self.node.ask("reserve", name_of(url))[0]["lease"])
        self.assertEqual(self.counts(url), (1, 0, 0))
        self.node.cli("kick", name_of(url))
        self.assertEqual(bodies(self.receive(url)), ["a1", "a2"])

    def test_a_message_that_expires_in_flight_frees_its_group(self) -> None:
        url = self.create_fifo()
        self.node.cli("enqueue", name_of(url), "a1", "--group=a", "--ttl=1s")
        self.receive(url, VisibilityTimeout=1)
        self.send_all(url, "a2")
        self.assertEqual(self.take(url)["Body"], "a2")
        self.assertEqual(self.counts(url), (0, 1, 0))

    def test_a_late_handle_does_not_follow_a_buried_kicked_or_moved_message(self) -> None:
        url, target = self.create(), self.create()
        self.set_options(url, "--max-attempts=1")
        self.send(url)
        message = self.take(url, VisibilityTimeout=0)
        with self.refused(INVALID):
            self.hide(url, message, 5)
        self.assertEqual(self.counts(url), (0, 0, 0))
        self.node.cli("kick", name_of(url))
        self.node.cli("jobs", "move", "--queue", name_of(url), "--state=ready", "--to",
                      name_of(target), "--yes")
        self.delete(url, message)
        self.assertEqual((self.take(target)["Body"], self.counts(url)), ("x", (0, 0, 0)))

    def test_retention_is_the_ttl_of_each_queue_that_a_message_enters(self) -> None:
        def check(url: str, retention_s: int) -> None:
            self.wait_visible(url)
            end = self.node.ask("peek", name_of(url))["expire_time"]
            left = datetime.datetime.fromisoformat(end) - datetime.datetime.now(datetime.UTC)
            self.assertAlmostEqual(left.total_seconds(), retention_s, delta=PATIENCE_S)
        dead = self.create(MessageRetentionPeriod=9000)
        url = self.create(MessageRetentionPeriod=5000, RedrivePolicy=redrive(dead))
        self.send(url)
        check(url, 5000)
        self.take(url, VisibilityTimeout=0)
        self.give_up(url)
        check(dead, 9000)
        self.sqs.start_message_move_task(SourceArn=arn_of(dead))
        check(url, 5000)

    def test_an_expired_message_is_neither_buried_nor_a_dead_letter(self) -> None:
        dead = self.create()
        url = self.create(RedrivePolicy=redrive(dead))
        self.set_options(url, "--ttl=100ms")
        self.send(url, "expires")
        self.wait_visible(url, 0)
        self.configure(url, MessageRetentionPeriod=HOUR_S)
        self.send(url, "fails")
        self.take(url, VisibilityTimeout=0)
        self.give_up(url)
        self.assertEqual(self.take(dead)["Body"], "fails")
        self.node.cli("kick", name_of(url))
        self.assertEqual(self.counts(url), (0, 0, 0))

    def test_a_move_to_a_deleted_origin_fails_and_keeps_the_letter(self) -> None:
        dead = self.create()
        self.create(RedrivePolicy=redrive(dead))
        origin = self.make_letters(dead, "x")
        self.sqs.delete_queue(QueueUrl=origin)
        self.sqs.start_message_move_task(SourceArn=arn_of(dead))
        self.assertTrue(self.wait_move(dead, "FAILED")["FailureReason"])
        self.wait_visible(dead)
        with self.refused(NO_QUEUE):
            self.attributes(origin)

    def test_a_rate_and_max_reserved_also_bind_late_handles(self) -> None:
        url = self.create()
        self.set_options(url, "--max-reserved=2", "--max-rate=1/h", "--burst=5")
        self.send_all(url, *"abcdef")
        first, late = self.receive(url, VisibilityTimeout=0)
        self.set_options(url, "--max-reserved=1")
        self.hide(url, first, HOUR_S)
        with self.refused("OverLimit"):
            self.hide(url, late, HOUR_S)
        self.assertEqual(self.receive(url), [])
        self.set_options(url, "--max-reserved=0")
        self.assertEqual(bodies(self.receive(url)), ["b", "c", "d"])

    def test_a_held_group_waits_and_keeps_its_order(self) -> None:
        url = self.create_fifo()
        self.send_all(url, "a1", "a2", "b1")
        lease = self.node.ask("reserve", name_of(url))[0]["lease"]
        self.node.cli("release", lease, "--hold-group=1h")
        self.assertEqual(bodies(self.receive(url)), ["b1"])
        self.node.cli("resume", name_of(url))
        # The shard reviews the held groups after the call has returned.
        self.assertEqual(bodies(self.receive(url, WaitTimeSeconds=20)), ["a1", "a2"])

    def test_a_hold_stops_receives_but_not_handles(self) -> None:
        url = self.create()
        self.send_all(url, "a", "b", "c")
        first, second, _ = self.receive(url, VisibilityTimeout=0)
        self.hide(url, first, HOUR_S)
        self.hide(url, second, HOUR_S)
        self.node.cli("release", self.node.ask("reserve", name_of(url))[0]["lease"],
                      "--hold-queue=1h")
        self.delete(url, first)
        self.hide(url, second, 0)
        self.assertEqual((self.receive(url), self.counts(url)), ([], (2, 0, 0)))
        self.node.cli("resume", name_of(url))
        self.assertEqual(bodies(self.receive(url)), ["b", "c"])

    def test_a_rate_and_max_reserved_shorten_a_run_and_keep_its_order(self) -> None:
        url = self.create_fifo()
        self.set_options(url, "--max-reserved=2", "--max-rate=1/h", "--burst=3")
        self.send_all(url, "a1", "a2", "a3", "a4")
        for run in (["a1", "a2"], ["a3"], []):
            messages = self.receive(url)
            self.assertEqual(bodies(messages), run)
            for message in messages:
                self.delete(url, message)

    def test_letters_wait_in_order_for_room_in_a_full_queue(self) -> None:
        dead = self.create_fifo()
        url = self.create_fifo(RedrivePolicy=redrive(dead))
        self.set_options(dead, "--max-jobs=1")
        self.send_all(url, "a1", "a2", "a3")
        for body in ("a1", "a2"):
            self.assertEqual(self.take(url, VisibilityTimeout=0)["Body"], body)
        self.assertEqual(self.take(url)["Body"], "a3")
        first = self.take(dead)
        self.assertEqual((first["Body"], self.counts(dead)), ("a1", (0, 1, 0)))
        self.delete(dead, first)
        self.assertEqual(self.take(dead)["Body"], "a2")

    def test_a_late_delete_ends_a_dedup_key_and_a_batch(self) -> None:
        url, follow_ups = self.create(), self.create()
        enqueue = ("enqueue", name_of(url), "x", "--dedup-key=k", "--dedup-scope=done")
        self.node.cli(*enqueue, "--batch=b", "--close", "--on-success", name_of(follow_ups), "ok")
        self.delete(url, self.take(url, VisibilityTimeout=0))
        self.assertEqual(self.take(follow_ups)["Body"], "ok")
        self.node.cli(*enqueue)
        self.assertEqual(self.counts(url), (1, 0, 0))
