"""The fake refuses what a real node refuses, and accepts what it accepts."""

from unittest import mock

from node_case import NodeTest, main

from holdfast_queue import FakeHoldfast, FollowUp, HoldfastError, RateLimit, RetryPolicy, TooLarge
from holdfast_queue.outbox import Outbox


def enqueue(data=0, queue=None, **options):
    def call(hf, q):
        return hf.enqueue(q if queue is None else queue, data, **options)

    call.job = ("q" if queue is None else queue, data, options)
    return call


def update(**options):
    return lambda hf, q: hf.update_queue(q, **options)


def schedule(data=0, name="s", **options):
    timing = {} if "cron" in options else {"every": "300d"}
    return lambda hf, q: hf.put_schedule(q, name, data, **{**timing, **options})


def reserved(method, **options):
    def call(hf, q):
        hf.enqueue(q, 0)
        getattr(hf, method)(hf.reserve(q)[0], **options)

    return call


def batch(name="b", **options):
    return lambda hf, q: hf.batch(q, name, **options).close()


def fill(max_bytes, **options):
    def call(hf, q):
        hf.update_queue(q, max_bytes=max_bytes)
        hf.enqueue(q, bytes(100), attributes={"a": "b" * 200}, dedup_key="k", **options)

    return call


def attributes(count, size=1):
    return {f"{n:02}": "x" * size for n in range(count)}


ACCEPTED = [
    enqueue(b"x", typed_attributes={"n" * 256: ("t" * 256, bytes((1 << 20) - 513))}),
    update(labels={**attributes(99), "k" * 512: "v" * 4096}),
    enqueue(queue="aZ0-+/;.$_()"),
    enqueue(queue="x" * 200),
    enqueue(bytes(1 << 20), priority=2**32 - 1, dedup_key="k" * 255, dedup_window="30d"),
    enqueue(attributes=attributes(32, 510), delay="3650d", lease="30d"),
    enqueue(ttl="3650d"),
    enqueue(dedup_scope="window", on_repeat="keep", lease=0, ttl="1ms"),
    update(max_rate=RateLimit(10**6, "1d", 10**6), retry_policy=RetryPolicy(1, "1d", "1d", 10)),
    fill(308),
    fill(311, group="g"),
    enqueue(group="é" * 64),
    update(group_max_rate=RateLimit(10**6, "1d", 10**6), group_runs=True),
    reserved("release", hold_group="1h"),
    batch("é" * 100, keep="30d", on_end=FollowUp("next", bytes(64 << 10))),
    reserved("complete", follow_ups=[FollowUp("next", join_batch=True)] * 100),
    reserved("complete", error="why", delay="3650d"),
    schedule(bytes(64 << 10), every="366d", attributes=attributes(30, 510)),
    *(schedule(cron=cron) for cron in ("@Yearly", "5 0 0 29 feb *", "0 0 30 2 mon")),
    *(schedule(cron=cron) for cron in ("0 5-1 * * *", "0 0 L * *", "0 0 15W * *")),
    *(schedule(cron=cron) for cron in ("0 0 * * 1#2", "0 0 * * friL")),
    schedule(cron="CRON_TZ=Asia/Tokyo 0 3 * * *"),
    schedule(cron=" 0,30 9-17/2 ? jan-MARCH fri-sun", time_zone="europe/berlin"),
    reserved("release", hold_queue="1h", delay="3650d"),
    lambda hf, q: hf.pause_queue(q, "3650d"),
    lambda hf, q: hf.reserve(q, max_jobs=1000),
]
REFUSED = [
    enqueue(b"x", typed_attributes={"n": ("t", bytes((1 << 20) - 2))}),
    *(enqueue(typed_attributes={n: (t, "")}) for n, t in (("", "t"), ("n", ""), ("n" * 257, "t"))),
    enqueue(attributes=attributes(32), typed_attributes={"n": ("t", "")}),
    enqueue(attributes={"n": ""}, typed_attributes={"n": ("t", "")}),
    schedule(typed_attributes={"n": ("t", "")}),
    batch(on_end=FollowUp("next", 0, typed_attributes={"n": ("t", bytes(64 << 10))})),
    *(update(labels=one) for one in (attributes(101), attributes(1, 4097), attributes(24, 4096))),
    *(update(labels={key: ""}) for key in ("", "k" * 513)),
    *(enqueue(queue=queue) for queue in ("", "tenant:42", "-a", "a b", "é", "a\n", "x" * 201)),
    enqueue(bytes((1 << 20) + 1)),
    enqueue(dedup_key="é" * 128),
    *(enqueue(attributes=one) for one in (attributes(33), attributes(32, 511), {"": "x"})),
    enqueue(attributes={"k" * 256: ""}),
    *(enqueue(**{name: "3651d"}) for name in ("delay", "ttl")),
    *(enqueue(**{name: "31d"}) for name in ("lease", "dedup_window")),
    *(enqueue(**{name: 0.0001}) for name in ("lease", "ttl")),
    enqueue(dedup_scope="done"),
    enqueue(on_repeat="replace"),
    enqueue(dedup_key="k", dedup_scope="waiting", dedup_window=1),
    *(update(**{name: "3651d"}) for name in ("default_lease", "ttl", "dedup_window", "alert_age")),
    *(update(**{name: 2**63}) for name in ("max_jobs", "max_bytes", "max_reserved")),
    *(update(max_rate=RateLimit(*one)) for one in ([10**7], [1, 0.5], [1, "2d"], [1, 1, 10**7])),
    *(
        update(retry_policy=RetryPolicy(1, *one))
        for one in (["2d"], [5, 2], [1, 2, 0.5], [1, 2, 11])
    ),
    fill(307),
    fill(310, group="g"),
    *(enqueue(group=group) for group in ("é" * 65, "a\n", "\x7f")),
    schedule(group="a\tb"),
    update(group_max_reserved=2**63),
    update(group_max_rate=RateLimit(1, "2d")),
    reserved("release", hold_group="2h"),
    lambda hf, q: list(hf.list_groups(q)),
    lambda hf, q: list(hf.list_groups(q, name="x" * 129)),
    lambda hf, q: list(hf.list_jobs(q, "ready", group="x" * 129)),
    schedule(name="a b"),
    schedule(bytes((64 << 10) + 1)),
    *(schedule(every=every) for every in (None, 0, 0.5, 1.0005, "367d")),
    schedule(time_zone="UTC"),
    schedule(cron="@daily", every=5),
    schedule(cron="TZ=Asia/Tokyo @daily", time_zone="UTC"),
    schedule(cron="@daily", time_zone="Mars/Olympus"),
    *(schedule(cron=cron) for cron in ("* * *", "61 * * * *", "*/0 * * * *", "0 0 30 2 *")),
    *(schedule(cron=cron) for cron in ("@reboot", "0 10 * * ? *", "0 0 * * L", "0 0 ? * 1#2")),
    *(schedule(cron=cron) for cron in ("0 0 L-31 * *", "0 0 31W 4 *", "TZ=Mars @daily")),
    schedule(attributes=attributes(31)),
    schedule(attributes={"holdfast.tick": "x"}),
    schedule(no_overlap=True, dedup_key="k"),
    schedule(lease="31d"),
    reserved("release", hold_queue="2h"),
    reserved("release", delay="3651d"),
    reserved("touch", lease="31d"),
    *(batch(name) for name in ("a\n", "é" * 101)),
    *(batch(keep=keep) for keep in (0.5, "31d")),
    *(batch(on_end=one) for one in (FollowUp("a b"), FollowUp("next", join_batch=True))),
    batch(on_success=FollowUp("next", bytes(64 << 10), attributes={"a": ""})),
    reserved("complete", follow_ups=[FollowUp("next", bytes((1 << 20) + 1))]),
    reserved("complete", mode="delete", error="why"),
    reserved("complete", mode="bury", delay=1),
    lambda hf, q: hf.update_queue(q, dead_letter_queue=q),
    update(dead_letter_queue="a b"),
    lambda hf, q: hf.get_batch(q, "b"),
    lambda hf, q: hf.cancel_batch(q, "b"),
    lambda hf, q: list(hf.list_batches("a b")),
    lambda hf, q: hf.call("Enqueue", queue=q),
    lambda hf, q: hf.reserve(),
    lambda hf, q: hf.reserve(q, "a b"),
    lambda hf, q: hf.reserve(q, max_jobs=1001),
    lambda hf, q: hf.reserve(q, wait="2d"),
    lambda hf, q: (hf.reserve(q), hf.get_queue(q)),
    lambda hf, q: hf.pause_queue(q, 0),
    lambda hf, q: hf.call("PauseQueue", queue=q),
    lambda hf, q: hf.resume_queue(q),
    lambda hf, q: hf.purge_queue(q),
    lambda hf, q: hf.delete_queue(q),
    lambda hf, q: hf.kick(q, 1),
    lambda hf, q: list(hf.list_jobs(q, "ready")),
    lambda hf, q: list(hf.list_schedules("a b")),
    lambda hf, q: hf.get_queue("a b"),
    lambda hf, q: hf.get_job(0),
    lambda hf, q: hf.kick_jobs([]),
    lambda hf, q: hf.delete_jobs(range(1, 1002)),
    lambda hf, q: hf.preview_schedule(every=5, count=101),
]


def answer(call, hf, queue):
    try:
        call(hf, queue)
    except HoldfastError as error:
        return type(error), error.reason, error.code, error.field.partition("[")[0]
    return None


class RefusalsTest(NodeTest):
    def test_the_fake_and_the_node_agree(self):
        for number, call in enumerate(ACCEPTED + REFUSED):
            with self.subTest(number=number):
                served = answer(call, self.hf, f"q{number}")
                self.assertEqual(answer(call, FakeHoldfast(), f"q{number}"), served)
                self.assertEqual(served is None, call in ACCEPTED, served)

    def test_follow_ups_and_outbox_rows_fail_at_the_call_if_no_node_would_accept_them(self):
        """The other test shows that a node accepts and rejects these jobs."""
        far = enqueue(run_at="2199-01-01T00:00Z")
        self.assertIsNotNone(answer(far, self.hf, self.queue))
        for number, call in enumerate([*ACCEPTED, *REFUSED, far]):
            if not hasattr(call, "job"):
                continue
            queue, data, options = call.job
            # A node with a higher --max-body-bytes accepts these.
            is_possible = call in ACCEPTED or isinstance(data, bytes)
            job, database = FakeHoldfast().make_job(0), mock.MagicMock(["cursor"])
            ways = [(job.follow_up, [queue, data])]
            if "typed_attributes" not in options:
                ways.append((Outbox().enqueue, [database, queue, data]))
            for way, arguments in ways:
                with self.subTest(number=number, way=way.__name__):
                    if is_possible:
                        way(*arguments, **options)
                    else:
                        name = "|".join(options) or "queue"
                        self.assertRaisesRegex(ValueError, name, way, *arguments, **options)
                        database.cursor.assert_not_called()

    def test_every_oversized_body_is_too_large(self):
        for size in (2 << 20, 17 << 20):
            self.assertRaises(TooLarge, self.hf.enqueue, self.queue, bytes(size))
        job = FakeHoldfast().make_job(0)
        self.assertRaises(TooLarge, job.follow_up, "q", bytes((64 << 20) + 1))
        job.follow_up("q", bytes(64 << 20))

    def test_the_fake_names_what_it_does_not_model(self):
        for name, call in {
            "GetNodeInfo": lambda hf: hf.call("GetNodeInfo"),
            "buried": lambda hf: hf.call("Enqueue", queue="q", jobs=[{"buried": True}]),
            "bound": lambda hf: hf.call("ListJobs", queue="q", state=1, filter={"bound": "1"}),
            "request_id": lambda hf: [hf.call("Reserve", queues="q", request_id="a") for _ in "12"],
            "dead_letter_chain": lambda hf: hf.update_queue("q", dead_letter_chain=True),
            "letter_must_exist": lambda hf: hf.update_queue("q", dead_letter_must_exist=True),
            "cancel_mode": lambda hf: hf.update_queue("q", cancel_mode="wait"),
            "back_after_attempts": lambda hf: hf.update_queue("q", back_after_attempts=3),
            "group_balance": lambda hf: hf.update_queue("q", group_balance=30),
            "strict": lambda hf: hf.batch("q", strict=True).add(0),
            "batch": lambda hf: list(hf.list_jobs("q", "ready", batch="b")),
            "Why": lambda hf: hf.call("Why", queue="q"),
            "must_exist": lambda hf: hf.call("Enqueue", queue="q", must_exist=True),
            "envelope": lambda hf: hf.call("Enqueue", queue="q", jobs=[{"envelope": {}}]),
            "allow_late": lambda hf: hf.call("Delete", allow_late=True),
            "note_start": lambda hf: hf.call("Reserve", note_start=True),
            "cron": lambda hf: hf.preview_schedule(cron="@daily"),
        }.items():
            with self.assertRaisesRegex(ValueError, f"does not model .*{name}.*TemporaryNode"):
                call(FakeHoldfast())

    def test_the_fake_can_have_the_limit_of_another_server(self):
        self.assertEqual(FakeHoldfast(max_body_bytes=4 << 20).enqueue("q", bytes(2 << 20)), 1)


if __name__ == "__main__":
    main()
