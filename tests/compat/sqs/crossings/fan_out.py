"""The recipe "Fan-out" of docs/sqs.md."""

import shlex
from typing import Any

from tests.compat.sqs.case import Case, binary, bodies, text
from tests.compat.sqs.sdks import recipes
from tests.harness.no_warnings import STRICT
from tests.harness.wait import wait_until

SUBSCRIBERS = ("shop-billing", "shop-shipping")


class FanOut(Case):
    def follow_recipe(self, suffix: str = "", **attributes: str) -> None:
        """Runs each line, with boto3 in place of the AWS CLI. Each queue's name gets the suffix."""
        self.start()
        variables = {}
        for line in recipes.block("Fan-out", {}).splitlines():
            words = [word + suffix if "shop-" in word else word for word in shlex.split(line)]
            match words:
                case ["holdfast", *arguments]:
                    self.node.cli(*arguments, env=STRICT)
                case [start, "create-queue", "--queue-name", name, *_]:
                    variables["$" + start.partition("=")[0]] = self.create(name, **attributes)
                case ["sqs", "send-message", "--queue-url", url, "--message-body", body]:
                    self.send(variables[url], body, **({"MessageGroupId": "o"} if suffix else {}))
                case _:
                    self.fail(line)

    def drain(self, queue: str, count: int) -> list[Any]:
        found: list[Any] = []

        def has_all() -> bool:
            for message in self.receive(queue, WaitTimeSeconds=1):
                found.append(message)
                self.delete(queue, message)
            return len(found) >= count
        wait_until(has_all, f"{count} messages in {queue}")
        return found

    def test_each_queue_gets_one_copy_even_if_another_is_full(self) -> None:
        self.follow_recipe()
        self.wait_visible("shop-shipping")
        self.node.cli("queue", "set", "shop-shipping", "--max-jobs", 1)
        attributes = {"n": text("1", "Number"), "b": binary(b"\xff")}
        self.send("shop-events", "order 18", MessageAttributes=attributes)
        for queue in SUBSCRIBERS:
            copies = self.drain(queue, 2)
            self.assertEqual(bodies(copies), ["order 17", "order 18"])
            self.assertEqual(copies[1]["MessageAttributes"],
                             attributes | {"push-path": text("shop-events")})
        wait_until(lambda: self.counts("shop-events") == (0, 0, 0), "the topic to be empty")
        self.assertEqual([self.counts(queue) for queue in SUBSCRIBERS], [(0, 0, 0)] * 2)

    def test_fifo_queues_keep_the_order_of_a_group(self) -> None:
        self.follow_recipe(".fifo", FifoQueue="true", ContentBasedDeduplication="true")
        sent = [f"o{number}" for number in range(20)]
        self.send_all("shop-events.fifo", *sent)
        for queue in SUBSCRIBERS:
            self.assertEqual(bodies(self.drain(f"{queue}.fifo", 21)), ["order 17", *sent])
