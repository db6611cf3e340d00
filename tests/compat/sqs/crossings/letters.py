"""Earlier handles, the order of FIFO dead letters, and messages that cannot go back."""

from typing import Any

from tests.compat.sqs.case import INVALID, Case, arn_of, bodies, entries, name_of, redrive
from tests.harness.wait import wait_until

MOVED = "ApproximateNumberOfMessagesMoved"


class EarlierHandles(Case):
    def test_they_delete_messages_that_wait_or_are_received_again(self) -> None:
        url = self.create()
        self.send_all(url, "waits", "runs", "latest", "stays")
        first = self.receive(url, VisibilityTimeout=0)
        second = self.receive(url)
        self.hide(url, second[0], 0)
        with self.refused(INVALID):
            self.hide(url, first[1], 0)
        handles = [{"ReceiptHandle": each["ReceiptHandle"]}
                   for each in (first[0], second[2], first[1], first[1])]
        answer = self.sqs.delete_message_batch(QueueUrl=url, Entries=entries(*handles))
        self.assertEqual(self.outcomes(answer), ["ok"] * 4)
        self.assertEqual(self.counts(url), (0, 1, 0))
        self.delete(url, second[1])
        self.hide(url, second[3], 0)
        self.assertEqual(bodies(self.receive(url)), ["stays"])

    def test_a_native_worker_loses_its_lease_and_the_job_is_done(self) -> None:
        url = self.create()
        self.native("UpdateQueue", queue={"name": name_of(url), "keep_finished": "3600s"},
                    update_mask="keep_finished")
        self.send(url)
        slow = self.take(url, VisibilityTimeout=0)
        job, = self.native("Reserve", queues=[name_of(url)], lease="3600s")["jobs"]
        self.delete(url, slow)
        self.assertEqual(self.counts(url), (0, 0, 0))
        self.assertIn("DONE", str(self.native("WaitForJob", job_id=job["id"])["job"]["end"]))

    def test_they_do_not_follow_a_message_into_another_queue_or_back(self) -> None:
        dead = self.create()
        url = self.create(RedrivePolicy=redrive(dead))
        self.send(url)
        old = self.take(url, VisibilityTimeout=0)
        self.give_up(url)
        self.take(dead, VisibilityTimeout=0)
        self.delete(url, old)
        with self.refused("ReceiptHandleIsInvalid"):
            self.delete(dead, old)
        self.sqs.start_message_move_task(SourceArn=arn_of(dead))
        self.take(url)
        self.delete(url, old)
        self.assertEqual(self.counts(url), (0, 1, 0))

    def test_a_fifo_queue_rejects_them(self) -> None:
        url = self.create_fifo()
        self.send_all(url, "a1")
        old = self.take(url, VisibilityTimeout=0)
        self.take(url)
        with self.refused(INVALID, "expired"):
            self.delete(url, old)
        self.assertEqual(self.counts(url), (0, 1, 0))


class LetterOrder(Case):
    def drain(self, url: str, count: int) -> list[str]:
        self.wait_visible(url, count)
        return bodies(self.receive(url))

    def fail_all_but_the_first(self, dead: str) -> tuple[str, Any]:
        """Lets a3, a2 and then b1 fail. Returns their queue, and a1, which is still received."""
        url = self.create_fifo(RedrivePolicy=redrive(dead))
        self.send_all(url, "a1", "a2", "a3", "b1", "b2")
        received = {message["Body"]: message for message in self.receive(url)}
        for body in "a3", "a2", "b1":
            self.hide(url, received[body], 0)
        self.delete(url, received["b2"])
        self.give_up(url, 3)
        letter = self.take(dead)
        self.assertEqual(letter["Body"], "b1")
        self.delete(dead, letter)
        self.assertEqual((self.counts(url), self.counts(dead)), ((2, 1, 0), (0, 0, 0)))
        return url, received["a1"]

    def test_letters_wait_for_an_earlier_message_through_a_restart(self) -> None:
        node = self.start()
        dead = self.create_fifo()
        url, first = self.fail_all_but_the_first(dead)
        node.restart().wait_ready()
        self.hide(url, first, 0)
        self.give_up(url, 3)
        self.wait_visible(dead, 3)
        self.sqs.start_message_move_task(SourceArn=arn_of(dead))
        self.assertEqual(self.drain(url, 3), ["a1", "a2", "a3"])

    def test_they_leave_when_the_earlier_message_is_deleted(self) -> None:
        dead = self.create_fifo()
        url, first = self.fail_all_but_the_first(dead)
        self.delete(url, first)
        self.give_up(url, 2)
        self.assertEqual(self.drain(dead, 2), ["a2", "a3"])

    def test_a_slow_redrive_is_cancelled_and_begun_again(self) -> None:
        dead, sent = self.create_fifo(), [f"a{number}" for number in range(10)]
        url = self.make_letters(dead, *sent)
        self.native("UpdateQueue", queue={"name": name_of(url), "max_jobs": 1},
                    update_mask="max_jobs")
        task = self.sqs.start_message_move_task(SourceArn=arn_of(dead),
                                                MaxNumberOfMessagesPerSecond=5)
        wait_until(lambda: self.counts(dead)[0] <= 8, "a message to wait in the outbox")
        self.sqs.cancel_message_move_task(TaskHandle=task["TaskHandle"])
        self.sqs.start_message_move_task(SourceArn=arn_of(dead))
        self.native("UpdateQueue", queue={"name": name_of(url)}, update_mask="max_jobs")
        self.assertEqual(self.drain(url, 10), sent)

    def test_a_redrive_leaves_a_group_whose_first_letter_is_received(self) -> None:
        dead = self.create_fifo()
        url = self.make_letters(dead, "a1", "a2", "b1", "b2")
        seen = self.take(dead)
        held, other = ("a", "b") if seen["Body"] == "a1" else ("b", "a")
        self.sqs.start_message_move_task(SourceArn=arn_of(dead))
        task = self.wait_move(dead, "FAILED")
        self.assertIn("an earlier job of its group", task["FailureReason"])
        self.assertEqual(self.drain(url, 2), [other + "1", other + "2"])
        self.hide(dead, seen, 0)
        self.sqs.start_message_move_task(SourceArn=arn_of(dead))
        self.assertEqual(self.drain(url, 2), [held + "1", held + "2"])

    def test_a_message_without_an_origin_stays_and_the_others_go(self) -> None:
        for dead in self.create(), self.create_fifo():
            self.send_all(dead, "a0")
            url = self.make_letters(dead, "a1", "a2")
            self.sqs.start_message_move_task(SourceArn=arn_of(dead),
                                             MaxNumberOfMessagesPerSecond=19)
            task = self.wait_move(dead, "FAILED")
            self.assertEqual((task["FailureReason"], task[MOVED]),
                             ("CouldNotDetermineMessageSource", 2))
            self.assertEqual(bodies(self.receive(url)), ["a1", "a2"])
            self.assertEqual(bodies(self.receive(dead)), ["a0"])
