"""Everything that feature level 5 stores."""

import time
from typing import Any

from tests.data.beanstalk import Beanstalk
from tests.data.features.feature import (
    DAY,
    FAILURE,
    FROM_ANY,
    MONTH,
    YEARS,
    Feature,
    Notes,
    expect,
    expect_refusal,
    job,
)

# Larger than one entry of the log, so it is logged in parts.
LARGE_BODY = "0123456789abcdef" * (5 << 16)


class Basics(Feature):
    secrets: dict[str, str]
    leases: list[Any]  # that are still valid

    def fill(self) -> Notes:
        self.secrets, self.leases = {}, []
        self._tokens()
        self._options()
        self._states()
        self._failures()
        self._keys()
        self._stops()
        self._schedules()
        self._tasks()
        self._node.cli("enqueue", self._name("large"), "-", stdin=LARGE_BODY)
        return {"secrets": self.secrets, "leases": self.leases}

    def check(self, notes: Notes) -> None:
        def enqueue(one: Any, **request: Any) -> Any:
            return self._node.call("Enqueue", queue=self._name("keys"), jobs=[one], **request)

        def read_queue(token: str) -> Any:
            return self._node.call("GetQueue", name=self._name("keys"), token=token)

        for key in ("window", "waiting", "done"):
            [result] = enqueue(job("again", dedup_key=key))["results"]
            assert result["deduplicated"], key
        assert enqueue(job("once"), request_id=self._name("once"))["replayed"]
        for queue in ("rate", "hold", "paused", "paused-for"):
            expect(self._take(queue), [])

        worker, revoked = notes["secrets"]["worker"], notes["secrets"]["revoked"]
        assert read_queue(worker)
        expect_refusal("NOT_PERMITTED", lambda: self._node.call("Tokens/ListTokens", token=worker))
        expect_refusal("NOT_AUTHENTICATED", lambda: read_queue(revoked))

        # The task that waits for room continues.
        self._node.call("PurgeQueue", queue=self._name("full"))
        expect(self._next("full")["body"], job("moved")["body"])
        expect(self._still_valid(notes["leases"]), {not self._restored})

    def check_a_year_later(self, notes: Notes) -> None:
        for queue in ("rate", "hold", "paused-for", "max-reserved", "retry"):
            self._next(queue)
        assert self._node.call("GetQueue", name=self._name("paused"))["paused"]
        self._node.wait_until(lambda: self._node.call(
            "Schedules/GetSchedule", queue=self._name("schedules"), name="yearly",
        )["schedule"]["run_count"] == "1")
        expect(self._still_valid(notes["leases"]), {False})

    def _still_valid(self, leases: list[Any]) -> set[bool]:
        return {self._deletes(lease) for lease in leases}

    def _tokens(self) -> None:
        limits = {"connections": 50, "calls_per_second": 1000, "bytes_per_second": 1 << 20,
                  "stored_jobs": 5000, "stored_bytes": 1 << 30, "waiting_workers": 20}
        allow = [f"{verb}:{self._prefix}.*" for verb in ("enqueue", "work", "inspect", "manage")]
        for name in ("worker", "revoked"):
            self.secrets[name] = self._node.call("Tokens/CreateToken", name=self._name(name),
                                                 allow=allow, limits=limits,
                                                 lifetime=YEARS)["secret"]
        self._node.call("Tokens/RevokeToken", name=self._name("revoked"))
        self._node.call("Tokens/CreateToken", name=self._name("certificate"), allow=["monitor"],
                        certificate_name=self._name("client"))

    def _options(self) -> None:
        tokens = self._node.call("Tokens/ListTokens")["tokens"]  # differs for each prefix
        policy = {"max_attempts": 3 + len(tokens), "backoff_min": "3600s",
                  "backoff_max": DAY, "multiplier_percent": 150}
        self._node.call("UpdateQueueDefaults", retry_policy=policy)
        self._set("options", default_lease="90s", retry_policy=policy | {"max_attempts": 2},
                  ttl=YEARS, expiry_action="EXPIRY_ACTION_DELETE", max_jobs=5000, max_bytes=1 << 30,
                  max_reserved=50, dedup_window=MONTH, alert_age=DAY,
                  max_rate={"jobs": 500, "period": "3600s", "burst": 20})
        self._enqueue("options", job("has the queue's lease and ttl"))
        self._set("empty", max_jobs=1)

    def _states(self) -> None:
        self._enqueue("states", *(job(f"job {i}", priority=i) for i in range(6)))
        deleted, released, buried, kicked, cancelled, held = (
            self._reserve("states") for _ in range(6))
        # A token with limited permissions confines the command to its queues.
        self._settle("Delete", deleted, token=self.secrets["worker"], request_id=self._name("del"))
        self._settle("Release", released, delay=YEARS, priority=7)
        self._settle("Bury", buried, priority=8)
        self._settle("Bury", kicked)
        self._node.call("KickJobs", job_ids=[kicked["job_id"]])
        self._node.call("DeleteJobs", job_ids=[cancelled["job_id"]], cancel_reserved=True)
        self._settle("Touch", held, lease=DAY)
        self.leases.append(held)
        self._enqueue("states", job(""), job("delayed", delay=YEARS), job("buried", buried=True),
                      job("urgent", priority=0, lease="5s", ttl=YEARS,
                          attributes={"Kind": "héllo", "empty": ""}))
        self._wait_for(self._enqueue("states", job("expired", ttl="0.001s"))[0], "BURIED")
        for queue in ("purged", "deleted"):
            self._enqueue(queue, job("gone"), job("gone", dedup_key="gone", delay=YEARS))
        self._node.call("PurgeQueue", queue=self._name("purged"))
        self._node.call("DeleteQueue", name=self._name("deleted"))
        self._enqueue("purged", job("after the purge", delay=YEARS))
        self._node.call("Kick", queue=self._name("purged"), max_jobs=1, **FROM_ANY)

    def _failures(self) -> None:
        """One job gets a record of each cause, and another waits for its retry."""
        self._set("failures", retry_policy={"max_attempts": 3, "backoff_min": "0s"})
        [job_id] = self._enqueue("failures", job("fails"))
        self._settle("Release", self._reserve("failures"), mode="RELEASE_MODE_FAIL",
                     failure=FAILURE)
        self._settle("Bury", self._reserve("failures"), failure=FAILURE)
        self._node.call("KickJobs", job_ids=[job_id])
        self._reserve("failures", lease="0.001s")
        self._wait_for(job_id, "READY")
        lost = Beanstalk(self._node.ports()["beanstalk"])
        lost.ask_body(f"reserve-job {job_id}")
        lost.close()
        self._wait_for(job_id, "READY")
        self._settle("Release", self._reserve("failures"), mode="RELEASE_MODE_FAIL")
        self._wait_for(job_id, "BURIED")
        self._enqueue("retry", job("waits for the default backoff"))
        self._settle("Release", self._reserve("retry"), mode="RELEASE_MODE_FAIL", failure=FAILURE)

    def _keys(self) -> None:
        self._enqueue("keys", job("window", dedup_key="window", dedup_window=MONTH))
        self._settle("Delete", self._reserve("keys"))
        self._enqueue("keys", job("done", dedup_key="done", dedup_scope="DEDUP_SCOPE_DONE"))
        self.leases.append(self._reserve("keys"))
        for body in ("replaced", "waiting"):
            self._enqueue("keys", job(body, dedup_key="waiting", dedup_scope="DEDUP_SCOPE_WAITING",
                                      on_repeat="ON_REPEAT_REPLACE"))
        self._enqueue("keys", job("once"), request_id=self._name("once"),
                      request_id_lifetime="300s")

    def _stops(self) -> None:
        """Queues that have a ready job, but do not hand it out."""
        for queue in ("rate", "hold", "paused", "paused-for", "max-reserved"):
            self._enqueue(queue, job("first"), job("second"))
        self._set("rate", max_rate={"jobs": 1, "period": DAY})
        self._settle("Delete", self._reserve("rate"))
        self._settle("Release", self._reserve("hold"), hold_queue="3600s")
        self._node.call("PauseQueue", queue=self._name("paused"), reason="a migration")
        self._node.call("PauseQueue", queue=self._name("paused-for"), duration=DAY)
        self._set("max-reserved", max_reserved=1)
        self.leases.append(self._reserve("max-reserved"))

    def _schedules(self) -> None:
        def call(method: str, name: str, **request: Any) -> Any:
            return self._node.call(f"Schedules/{method}Schedule", queue=self._name("schedules"),
                                   name=name, **request)

        far_month = (time.gmtime().tm_mon + 5) % 12 + 1
        call("Put", "yearly", timing={"cron": f"0 3 1 {far_month} *", "time_zone": "Europe/Berlin"},
             missed="MISSED_TICKS_ALL", grace=DAY,
             job=job("yearly", priority=5, delay="1s", lease="7s", ttl=YEARS,
                     attributes={"kind": "report"}))
        call("Run", "yearly")
        call("Put", "ticked", timing={"every": "1s"}, missed="MISSED_TICKS_NONE", no_overlap=True,
             job=job("ticked"))
        self._node.wait_until(lambda: int(call("Get", "ticked")["schedule"]["skipped_count"]))
        call("Pause", "ticked")
        call("Put", "deleted", timing={"cron": f"0 0 1 {far_month} *"})
        call("Delete", "deleted")

    def _tasks(self) -> None:
        """A task that is done, one that was cancelled, and one that waits for room."""
        def start(action: str, until: str, **spec: Any) -> str:
            spec |= {"action": action, "queue": self._name("tasks"), "state": "JOB_STATE_BURIED"}
            task = self._node.call("Manage/StartTask", spec=spec)["id"]
            self._node.wait_until(lambda: self._node.call("Manage/GetTask", id=task).get(until))
            return str(task)

        def move_to_full_queue(job_id: str, queue: str) -> str:
            self._set(queue, max_jobs=1)
            self._enqueue(queue, job("fills the queue"))
            return start("TASK_ACTION_MOVE", "error", job_ids=[job_id],
                         target_queue=self._name(queue), jobs_per_second=100)

        _, cancelled, moved = self._enqueue(
            "tasks", *(job(body, buried=True) for body in ("retried", "cancelled", "moved")))
        start("TASK_ACTION_RETRY", "end_time", filter={"body_prefix": job("retr")["body"]})
        self._node.call("Manage/CancelTask", id=move_to_full_queue(cancelled, "also-full"))
        move_to_full_queue(moved, "full")
