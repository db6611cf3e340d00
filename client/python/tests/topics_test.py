"""Single subscribers and their filters, on a real node: topics_test.py HOLDFAST"""

import asyncio

from node_case import NodeTest, main, wait_until

from holdfast_queue import AsyncClient, FakeHoldfast, Prefix, TemporaryNode


class TopicsTest(NodeTest):
    @classmethod
    def setUpClass(cls) -> None:
        cls.node = TemporaryNode(flags=["--push-allow=only,127.0.0.1"]).__enter__()
        cls.addClassCleanup(cls.node.__exit__)

    def names(self) -> list[str]:
        return [one.name for one in self.hf.get_push(self.queue).subscribers]

    def test_services_that_subscribe_at_once_all_stay(self) -> None:
        async def subscribe(hf: AsyncClient) -> list[bool]:
            added = await asyncio.gather(*(hf.subscribe(self.queue, name) for name in names))
            return [one.created for one in added]

        names = ["audit", "billing", "mail", "search"]
        self.assertEqual(asyncio.run(subscribe(AsyncClient(self.hf))), [True] * 4)
        version = self.hf.get_push(self.queue).version
        again = self.hf.subscribe(self.queue, queue="billing")
        self.assertEqual((again.name, again.created, again.version), ("billing", False, version))
        self.assertEqual([self.hf.unsubscribe(self.queue, "mail") for _ in "12"], [True, False])
        self.assertCountEqual(self.names(), ["audit", "billing", "search"])

    def test_a_subscriber_gets_only_the_jobs_that_match(self) -> None:
        billing, audit = self.queue + "-billing", self.queue + "-audit"
        accepting = self.node.client(accept="filter_is_plain_text")
        accepting.subscribe(self.queue, billing, match={"type": ["paid", "a*", Prefix("refund.")]})
        self.hf.subscribe(self.queue, audit, match={"type": Prefix(""), "region": "eu"})
        jobs = [("paid", "us"), ("refund.full", "eu"), ("ab", "eu"), ("a*", "us"), ("new", "us")]
        for kind, region in jobs:
            self.hf.enqueue(self.queue, kind, attributes={"type": kind, "region": region})
        wait_until(lambda: self.hf.get_queue(self.queue).counts.total_deleted == len(jobs))
        wait_until(lambda: sum(q.counts.ready for q in self.hf.list_queues(self.queue + "-")) == 5)
        expected = {billing: ["paid", "refund.full", "a*"], audit: ["refund.full", "ab"]}
        for queue, kinds in expected.items():
            self.assertCountEqual([job.data for job in self.hf.list_jobs(queue, "ready")], kinds)

    def test_a_filter_survives_a_read_and_a_write_and_shows_as_skipped(self) -> None:
        url = "http://127.0.0.1:1/hook"
        match = {"type": ["paid", Prefix("refund.")]}
        self.hf.subscribe(self.queue, url=url, name="a", match=match, headers={"X-Team": "1"})
        self.hf.subscribe(self.queue, url=url + "2", name="b")
        before = self.hf.get_push(self.queue, show_secrets=True).subscribers
        self.assertEqual((before[0].match, before[0].headers), (match, {"X-Team": "1"}))
        self.assertEqual(self.hf.update_push(self.queue, subscribers=before).subscribers, before)
        job_id = self.hf.enqueue(self.queue, 0)
        wait_until(lambda: self.hf.get_push_status(job_id)[0].state == "skipped")


class RejectionTest(NodeTest):
    def test_wrong_arguments_name_their_cause(self) -> None:
        subscribe = self.hf.subscribe
        self.assertRaisesRegex(ValueError, "either queue or url", subscribe, "t")
        self.assertRaisesRegex(ValueError, "as url=", subscribe, "t", "http://127.0.0.1:1")
        self.assertRaisesRegex(TypeError, "must be a dict", subscribe, "t", "q", match="type=a")
        self.assertRaisesRegex(
            ValueError, "'type'] is empty", subscribe, "t", "q", match={"type": []}
        )
        for value in (1, None, {"prefix": "a"}):
            self.assertRaisesRegex(TypeError, "a Prefix", subscribe, "t", "q", match={"n": value})

    def test_the_fake_says_that_it_lacks_them(self) -> None:
        fake = FakeHoldfast()
        for name in ("subscribe", "unsubscribe"):
            self.assertRaisesRegex(ValueError, "does not model", getattr(fake, name), "t", "q")


if __name__ == "__main__":
    main()
