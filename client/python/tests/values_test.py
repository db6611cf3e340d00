"""A value is stored as given, or refused with its name. SEED in the environment repeats a run."""

import asyncio
import itertools
import json
import os
import random
import warnings
from datetime import date, datetime, timedelta, timezone
from decimal import Decimal
from http.cookies import SimpleCookie
from unittest import mock
from uuid import UUID

from node_case import NodeTest, main, wait_until

from holdfast_queue import (
    AsyncClient,
    Client,
    EnqueueResult,
    FakeHoldfast,
    HoldfastError,
    Item,
    RateLimit,
    RetryPolicy,
    TooLarge,
    TypedJson,
    Worker,
)

SEED = int(os.environ.get("SEED", random.randrange(2**32)))
PLAIN = [None, True, False, 0, 7, -3, 2.5, 2**70, "", "5", "false", "é", "7s"]
TYPED = [date(2027, 1, 5), datetime(2027, 1, 5, 1, 2, 3, 4, timezone.utc), Decimal("1.10")]
TYPED += [UUID(int=7), b"\xff"]
ODD = [float("nan"), float("inf"), {1}, 1j, object(), "\ud800", timedelta(seconds=9), range(2)]
KEYS = ["a", "b", "$type", "value", 1, None, True, (1,)]


def draw(rng, depth=0):
    kind = rng.randrange(3 if depth == 3 else 6)
    if kind < 3:
        return rng.choice(PLAIN if kind < 2 else TYPED + ODD)
    parts = [draw(rng, depth + 1) for _ in range(rng.randrange(3))]
    return parts if kind == 3 else {rng.choice(KEYS[: 4 * kind - 12]): part for part in parts}


def length(value):
    """A duration in seconds, worked out without the library."""
    if isinstance(value, timedelta):
        return value.total_seconds()
    assert type(value) in (int, float, Decimal) or value == "7s", value
    return 7 if value == "7s" else float(value)


def number(value):
    assert type(value) is int, value
    return value


def truth(value):
    assert value in (True, False), value
    return value


def same(value):
    return value


def seconds_of(duration):
    return duration.seconds + duration.nanos / 1e9


class OptionsTest(NodeTest):
    def check(self, name, send, meaning=same):
        """send(value) returns what has arrived. None stands for an option that is left out."""
        rng = random.Random(f"{SEED} {name}")
        for value in [*PLAIN[1:], *TYPED, *ODD, *(draw(rng, 1) for _ in range(15))]:
            with self.subTest(option=name, value=value, seed=SEED):
                try:
                    arrived = send(value)
                except (TypeError, ValueError, HoldfastError) as error:
                    self.assertIn(name, str(error))
                else:
                    if value is not None:
                        self.assertEqual(arrived, meaning(value))

    def test_options_of_jobs_and_schedules(self):
        def put(**options):
            self.hf.put_schedule(self.queue, "s", 0, **{"every": "300d", **options})
            return self.hf.call("GetSchedule", queue=self.queue, name="s").schedule

        def cron(**options):
            return put(**{"every": None, "cron": "@yearly", **options}).timing

        for name in ("delay", "lease", "ttl", "dedup_window"):
            self.check(
                name,
                lambda v, n=name: seconds_of(getattr(put(dedup_key="k", **{n: v}).job, n)),
                length,
            )
        for name in ("dedup_scope", "on_repeat"):
            self.check(name, lambda v, n=name: put(dedup_key="k", **{n: v}))
        self.check("every", lambda v: v is None or seconds_of(put(every=v).timing.every), length)
        self.check("cron", lambda v: v and cron(cron=v).cron)
        self.check("time_zone", lambda v: cron(time_zone=v).time_zone if v != "" else v)
        self.check("missed", lambda v: put(missed=v))
        self.check("no_overlap", lambda v: put(no_overlap=v).no_overlap, truth)

    def test_options_of_each_kind_of_enqueue(self):
        queues = (f"{self.queue}.{n}" for n in itertools.count())
        ways = (
            lambda **options: self.hf.enqueue(next(queues), 0, **options),
            lambda **options: self.hf.enqueue_many(next(queues), [Item(0, **options)])[0],
        )
        for way, (name, meaning) in itertools.product(
            ways, {"priority": number, "dedup_key": same, "attributes": same}.items()
        ):
            self.check(
                name, lambda v, w=way, n=name: getattr(self.hf.get_job(w(**{n: v})), n), meaning
            )
        self.check("queue", lambda v: self.hf.get_job(self.hf.enqueue(v, 0)).queue)
        self.check("timeout", lambda v: Client(timeout=v).timeout, length)
        with self.assertRaisesRegex(TypeError, "did you mean 'dedup_key'"):
            self.hf.enqueue(self.queue, 0, dedupKey="k")

    def test_options_of_queues(self):
        def update(name, value):
            return getattr(self.hf.update_queue(self.queue, **{name: value}), name)

        def policy(name, value):
            parts = {"max_attempts": 1, "backoff_min": 0, "backoff_max": 0, "multiplier": 2}
            return getattr(update("retry_policy", RetryPolicy(**{**parts, name: value})), name)

        def rate(name, value):
            limit = update("max_rate", RateLimit(**{"jobs": 1, name: value}))
            return getattr(limit, name) if value else value  # 0 selects the default

        for name in ("ttl", "alert_age"):
            self.check(name, lambda v, n=name: update(n, v), length)
        for name in ("default_lease", "dedup_window"):
            self.check(name, lambda v, n=name: update(n, v) * bool(v), length)
        for name in ("max_jobs", "max_bytes", "max_reserved"):
            self.check(name, lambda v, n=name: update(n, v), number)
        for name in ("expiry_action", "retry_policy", "max_rate"):
            self.check(name, lambda v, n=name: update(n, v))
        self.check("max_attempts", lambda v: policy("max_attempts", v), number)
        self.check("backoff_min", lambda v: policy("backoff_min", v), length)
        self.check("backoff_max", lambda v: policy("backoff_max", v), length)
        self.check("multiplier", lambda v: policy("multiplier", v) * bool(v), length)
        for name, meaning in {"jobs": number, "burst": number, "period": length}.items():
            self.check(name, lambda v, n=name: rate(n, v), meaning)

    def test_options_of_workers_and_clients(self):
        def options(**given):
            return Worker(self.hf, **given).options

        def timeout(value):
            worker = Worker(self.hf, timeout=value)
            worker.job("test")(print)
            return worker.handlers.of(FakeHoldfast().make_job(0)).timeout

        meanings = {"concurrency": number, "prefetch": number, "lease": length, "name": same}
        meanings.update(stop_timeout=length, processes=truth, on_event=callable)
        for name, meaning in meanings.items():
            self.check(name, lambda v, n=name: getattr(options(**{n: v}), n), meaning)
        self.check("timeout", timeout, length)
        self.check("backoff", lambda v: options(backoff=v).backoff.first, length)
        self.check(
            "max_attempts",
            lambda v: options(max_attempts=v).backoff.max_attempts,
            lambda v: 0 if v == float("inf") else number(v),
        )
        self.check("on_disconnect", lambda v: options(on_disconnect=v))
        self.check("middleware", lambda v: options(middleware=v) and 0, len)
        self.check(
            "tls",
            lambda v: Client(tls=v)._options.tls if v != {} else 1,
            lambda v: v == {} or truth(v or False),
        )
        self.check("token", lambda v: Client(token=v)._options.token, lambda v: v or "")
        self.check("codec", lambda v: Client(codec=v).codec, lambda v: self.fail("accepted"))

    def test_an_empty_tls_is_refused_with_a_token(self):
        for tls in ("", b""):
            with self.assertRaisesRegex(ValueError, "tls is empty"):
                Client(tls=tls, token="secret")
            self.assertIs(Client(tls=tls)._options.tls, False)


class DataTest(NodeTest):
    def test_mappings_that_would_lose_contents_are_refused(self):
        class Params(dict):
            def getall(self, key):
                return ["1", "2"] if key == "twice" else [self[key]]

        hf = FakeHoldfast()
        for data, options, message in (
            (Params(twice="1"), {}, "data is a Params with several values for 'twice'"),
            (0, {"attributes": Params(twice="1")}, "attributes is a Params with several"),
            (SimpleCookie("a=1"), {}, "SimpleCookie"),
        ):
            with self.assertRaisesRegex(TypeError, message):
                hf.enqueue("q", data, **options)
        whole = Params(once="1", twice="1, 2")
        job = hf.get_job(hf.enqueue("q", whole, attributes=whole))
        self.assertEqual((job.data, job.attributes), (whole, whole))

    def test_data_comes_back_equal_or_is_refused_with_its_path(self):
        rng = random.Random(SEED)
        for hf in (FakeHoldfast(), FakeHoldfast(codec=TypedJson())):
            accepted = 0
            for _ in range(1000):
                data = {"x": draw(rng)}
                try:
                    with warnings.catch_warnings():
                        warnings.simplefilter("error")
                        job_id = hf.enqueue("q", data)
                except UserWarning as warning:
                    self.assertNotIsInstance(hf.codec, TypedJson)
                    self.assertIn("keys", str(warning))
                except (TypeError, ValueError) as error:
                    self.assertIn("data['x']", str(error), f"seed {SEED}")
                else:
                    self.assertEqual(repr(hf.get_job(job_id).data), repr(data), f"seed {SEED}")
                    accepted += 1
            self.assertTrue(300 < accepted < 1000)

    def test_keys_that_json_turns_into_text_cause_a_warning(self):
        hf, data = FakeHoldfast(), {"x": {7: 0, 2.5: 1, None: 2, False: 3}}
        with self.assertWarnsRegex(UserWarning, "int keys"):
            self.assertEqual(hf.get_job(hf.enqueue("q", data)).data, json.loads(json.dumps(data)))
            with self.assertRaisesRegex(ValueError, r"data\['x'\] has two keys"):
                hf.enqueue("q", {"x": {7: 0, "7": 1}})

    def test_the_wire_format_of_typed_json(self):
        tags = [
            ("date", "2027-01-05"),
            ("datetime", "2027-01-05T01:02:03.000004+00:00"),
            ("decimal", "1.10"),
            ("uuid", "00000000-0000-0000-0000-000000000007"),
            ("bytes", "/w=="),
            ("bigint", "-9007199254740992"),
            ("object", {"$type": "date"}),
        ]
        codec, values = TypedJson(), [*TYPED, -(2**53), {"$type": "date"}, 2**53 - 1]
        wire = [*({"$type": name, "value": value} for name, value in tags), 2**53 - 1]
        self.assertEqual(json.loads(codec.encode(values)), wire)
        from_node = codec.decode(b'{"$type":"datetime","value":"2027-01-05T01:02:03.500Z"}')
        self.assertEqual(from_node, datetime(2027, 1, 5, 1, 2, 3, 500000, timezone.utc))
        for name in ("regexp", "decimal", "object"):
            with self.assertRaisesRegex(ValueError, name):
                codec.decode(json.dumps({"$type": name, "value": "x"}).encode())

    def test_the_codec_serves_bulk_items_schedules_and_workers(self):
        self.hf, seen = self.node.client(codec=TypedJson()), []
        self.hf.enqueue_many(self.queue, TYPED[1:])
        self.hf.put_schedule(self.queue, "s", TYPED[0], every="300d")
        self.hf.run_schedule(self.queue, "s")
        self.work(lambda job: seen.append(job.data))
        wait_until(lambda: len(seen) == len(TYPED))
        self.assertCountEqual(seen, TYPED)

    def test_a_buffer_may_be_reused_as_soon_as_the_call_returns(self):
        buffer = bytearray(1)

        def filled(numbers):
            for buffer[0] in numbers:
                yield buffer

        async def gather():
            hf = AsyncClient(self.hf)
            calls = [hf.enqueue(self.queue, one) for one in filled([4, 5])]
            calls += [hf.enqueue_many(self.queue, [one]) for one in filled([6, 7])]
            await asyncio.gather(*calls)

        self.hf.enqueue_many(self.queue, filled([0, 1]))
        for one in filled([2, 3]):
            self.hf.submit(self.queue, one)
        asyncio.run(gather())
        bodies = sorted(job.body[0] for job in self.hf.list_jobs(self.queue, "ready"))
        self.assertEqual(bodies, list(range(8)))
        with mock.patch.object(AsyncClient, "enqueue") as replaced:
            self.assertIsInstance(replaced, mock.AsyncMock)


class BulkTest(NodeTest):
    def test_nothing_is_added_if_an_item_is_wrong(self):
        def broken():
            yield 1
            raise OSError("the database has gone")

        for items, options, kind, message in (
            ([1, 2, {"due": TYPED[0]}], {}, TypeError, r"items\[2\]: data\['due'\].*TypedJson"),
            ([1, 2], {"dedup_key": "k"}, ValueError, "Item"),
            ("text", {}, TypeError, "items"),
            (broken(), {}, OSError, "gone"),
        ):
            with self.assertRaisesRegex(kind, message):
                self.hf.enqueue_many(self.queue, items, **options)
        self.hf.enqueue(self.queue, "last")
        self.assertEqual(self.hf.get_queue(self.queue).counts.total_enqueued, 1)

    def test_items_have_their_own_options_and_report_duplicates(self):
        for hf in (self.hf, FakeHoldfast()):
            first = hf.enqueue_with_result(self.queue, 0, dedup_key="a")
            items = [Item(1, dedup_key="a"), Item(2, dedup_key="b", priority=1), {"priority": 3}]
            results = hf.enqueue_many_with_results(self.queue, items, priority=9)
            self.assertEqual([one.duplicate for one in (first, *results)], [0, 1, 0, 0])
            self.assertEqual([hf.get_job(one.id).priority for one in results], [1024, 1, 9])
            again = asyncio.run(AsyncClient(hf).enqueue_with_result(self.queue, 0, dedup_key="a"))
            self.assertEqual(again, EnqueueResult(first.id, True))
            with self.assertRaises(TooLarge) as caught:
                hf.enqueue_many_with_results(self.queue, [items[0], bytes(2 << 20)])
            self.assertEqual(caught.exception.results, [again, caught.exception])

    def test_unset_parts_of_a_retry_policy_come_from_the_one_in_force(self):
        for hf in (self.hf, FakeHoldfast()):
            for given, expected in (
                (RetryPolicy(max_attempts=5), RetryPolicy(5, 1, 3600, 2)),
                (RetryPolicy(backoff_min="2h"), RetryPolicy(5, 7200, 7200, 2)),
                (RetryPolicy(backoff_max=3), RetryPolicy(5, 3, 3, 2)),
                (RetryPolicy("unlimited", backoff_min=0), RetryPolicy(0, 0, 3, 2)),
            ):
                info = hf.update_queue(self.queue, retry_policy=given)
                self.assertEqual(info.retry_policy, expected)
            hf.update_queue(self.queue, retry_policy=RetryPolicy(5, 1))
            empty = hf.update_queue(self.queue, retry_policy=RetryPolicy()).retry_policy
            self.assertEqual((empty.max_attempts, empty.backoff_min), (0, 0))


if __name__ == "__main__":
    print("seed", SEED, flush=True)
    main()
