"""Odd values: a library stores each one as given, or refuses it with its name."""

import base64
import re

from tests.clients.features import is_in
from tests.clients.stage import TEXT, Driver, Stage, accepted, data_of

QUEUE = "values"
BODIES = (b"", b"\0", b"null", bytes(range(256)), b"\xff" * (1 << 20))
TEXTS = ("", "null", " 5 ", TEXT, "\0\r\n\u2028\ufeff")
STORED = {
    "priority": (0, 2**31, 2**32 - 1),
    "group": ("0", "null", TEXT, "g" * 128),
    "dedup_key": ("0", "null", " null ", TEXT, "k" * 255),
    "attributes": ({}, {"empty": ""}, {TEXT: "a\r\nb", "constructor": "x", "A": "1", "a": "2"}),
}
REFUSED = {
    "delay_ms": (-1, 4000 * 86_400_000),
    "group": ("a\nb", "é" * 65),
    "dedup_key": ("é" * 128,),
    "attributes": ({"": "x"}, {"long": "x" * 20_000}),
}
NAMES = {"delay_ms": "delay", "dedup_key": "dedup.?key", "attributes": "attribute"}


def check_stored(stage: Stage, driver: Driver) -> None:
    for body in BODIES:
        job = stage.job(driver.ask("enqueue", hex=body.hex())["id"])
        assert base64.b64decode(job["body"]) == body, body[:20]
        assert (job["priority"], job["state"]) == (1024, "JOB_STATE_READY"), body[:20]
    for text in TEXTS:
        task = stage.task("ok", text=text)
        assert data_of(stage.job(driver.ask("enqueue", data=task)["id"])) == task, task
    for name, values in STORED.items():
        for value in values:
            job = stage.job(driver.ask("enqueue", hex="00", **{name: value})["id"])
            assert job[name] == value, (name, value, job)
    # More milliseconds than 32 bits hold.
    job = stage.job(driver.ask("enqueue", hex="00", delay_ms=2**33)["id"])
    assert is_in(2**33 / 1000, job["ready_time"]), job


def check_refused(stage: Stage, driver: Driver) -> None:
    before = stage.count(QUEUE, "total_enqueued")
    for name, values in REFUSED.items():
        for value in values:
            answer = driver.send("enqueue", hex="00", **{name: value})()
            assert re.search(NAMES.get(name, name), answer.get("error", ""), re.I), (name, answer)
    too_large = "00" * ((1 << 20) + 1)
    assert "error" in driver.send("enqueue", hex=too_large)()
    assert "error" in driver.send("many", items=[{"hex": too_large}])()
    answer = driver.send("schedule", name="s", cron="0 3 * * *", time_zone="Mars/Olympus",
                         data=stage.task("ok"))()
    assert re.search("zone", answer.get("error", ""), re.I), answer
    assert stage.count(QUEUE, "total_enqueued") == before


def check_duplicates(stage: Stage, driver: Driver) -> None:
    for key in (None, None, "", ""):
        answer = driver.send("enqueue", hex="00", dedup_key=key)()
        if key is None or "error" not in answer:
            assert not accepted(answer)["duplicate"], f"{key!r} counts as a dedup key"
    first, again = (driver.ask("enqueue", hex="00", dedup_key="a") for _ in range(2))
    assert (first["duplicate"], again["duplicate"], again["id"]) == (False, True, first["id"])
    items = [{"hex": "01", "dedup_key": "a"}, {"hex": "02", "dedup_key": "b", "priority": 0}]
    items += [{"hex": f"{n:04x}"} for n in range(1200)]  # more than one request holds
    ids = [int(one) for one in driver.ask("many", items=items)["ids"]]
    assert ids[0] == int(first["id"]) and len(set(ids)) == len(items)
    for index in (1, 2, 1000, -1):
        job = stage.job(ids[index])
        assert base64.b64decode(job["body"]).hex() == items[index]["hex"], job
        assert job["priority"] == items[index].get("priority", 1024), job


def check(stage: Stage) -> None:
    driver = Driver(stage.start("drive", QUEUE))
    check_stored(stage, driver)
    check_refused(stage, driver)
    check_duplicates(stage, driver)
