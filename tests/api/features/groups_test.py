"""Groups through JSON, beanstalkd, schedules and monitoring, on one node."""

import json
import unittest
from typing import Any

from tests.api.features.feature_node import FeatureNode
from tests.api.http.http_node import JSON, read_response
from tests.harness import overlap
from tests.harness.wait import PATIENCE_S, wait_until

AGE = 'holdfast_queue_oldest_ready_age_seconds{queue="q"}'


class GroupsTest(unittest.TestCase):
    def setUp(self) -> None:
        self.node = FeatureNode(self, listen_beanstalk="127.0.0.1:0")
        self.node.wait_ready()

    def add(self, groups: str, **job: Any) -> list[str]:
        jobs = [{"group": group.strip("-"), **job} for group in groups]
        return [row["job_id"] for row in self.node.call("Enqueue", queue="q", jobs=jobs)["results"]]

    def set_queue(self, **options: Any) -> Any:
        return self.node.call("UpdateQueue", queue={"name": "q", **options})

    def post(self, method: str) -> Any:
        return json.loads(self.node.request("POST", f"/v1/{method}", b"{}", JSON)[1])

    def problems(self) -> dict[str, str]:
        return {one["kind"]: one["message"] for one in self.post("Manage/GetOverview")["problems"]}

    def test_json_sets_options_holds_a_group_and_lists_it(self) -> None:
        node = self.node
        queue = self.set_queue(groupMaxReserved=2, group_failure="wait", group_runs=True,
                               group_max_rate={"jobs": 9, "period": "1m"})
        self.assertEqual(
            (queue["group_max_reserved"], queue["group_failure"], queue["group_max_rate"]["jobs"]),
            ("2", "GROUP_FAILURE_WAIT", 9))
        self.assertTrue(queue["group_runs"])
        cleared = node.call("UpdateQueue", queue={"name": "q"},
                            update_mask="groupRuns,groupMaxRate")
        self.assertEqual((cleared["group_runs"], "group_max_rate" in cleared), (False, False))
        self.add("éb")
        node.call("Release", leases=[node.reserve("q")[0]["lease"]], hold_group="5m")
        status, text = node.request("GET", "/v1/Holdfast/ListGroups?queue=q&name=%C3%A9")
        self.assertEqual(status, 200, text)
        self.assertEqual([(group["name"], group["wait"]) for group in json.loads(text)["groups"]],
                         [("é", "GROUP_WAIT_HOLD")])

    def test_beanstalkd_follows_the_turns_and_the_limit(self) -> None:
        self.set_queue(group_max_reserved=1)
        a1, a2, b1 = self.add("aab", text="x", lease="900s")
        connection = self.node.send(b"use q\r\nwatch q\r\n", "beanstalk")
        replies = self.enterContext(connection.makefile("rb"))
        self.assertEqual([replies.readline() for _ in "12"], [b"USING q\r\n", b"WATCHING 2\r\n"])
        for command, expected in (
                ("reserve", f"RESERVED {a1} 1\r\nx"), ("peek-ready", f"FOUND {b1} 1\r\nx"),
                (f"reserve-job {a2}", "NOT_FOUND"), ("reserve", f"RESERVED {b1} 1\r\nx"),
                ("reserve-with-timeout 0", "TIMED_OUT"), (f"delete {a1}", "DELETED"),
                (f"reserve-job {a2}", f"RESERVED {a2} 1\r\nx")):
            connection.sendall(f"{command}\r\n".encode())
            reply = b"".join(replies.readline() for _ in expected.splitlines())
            self.assertEqual(reply.decode(), f"{expected}\r\n", command)

    def test_waiting_groups_cost_nothing_and_wake_their_workers(self) -> None:
        node = self.node
        self.set_queue(group_max_reserved=1, group_failure="stop")
        buried = self.add("ab", buried=True)
        ids = self.add("ab")
        over_http = node.begin_reserve("q")
        beanstalk = node.send(b"watch q\r\nreserve\r\n", "beanstalk")
        node.await_metric('holdfast_queue_waiting_workers{queue="q"}', 2)

        def work_done() -> Any:
            metrics = node.metrics()
            return ([copy["applied_index"] for copy in self.post("Admin/ListReplicas")["replicas"]],
                    {name: metrics[name] for name in metrics if 'method="reserve"' in name})

        before, age = work_done(), node.metrics()[AGE]
        wait_until(lambda: node.metrics()[AGE] > age + 1)
        self.assertEqual(work_done(), before)
        node.call("DeleteJobs", job_ids=buried)
        taken = [json.loads(read_response(over_http)[1])["jobs"][0]["id"]]
        with beanstalk.makefile("rb") as replies:
            replies.readline()
            taken.append(replies.readline().split()[1].decode())
        self.assertCountEqual(taken, ids)

    def test_schedule_enqueues_into_its_group(self) -> None:
        node, key = self.node, {"queue": "q", "name": "s"}
        put = {**key, "timing": {"every": "1s"}, "no_overlap": True}
        refusal = node.schedules("PutSchedule", 400, job={"group": "a\n"}, **put)
        self.assertIn("job.group", json.dumps(refusal))
        node.schedules("PutSchedule", job={"group": "a"}, **put)
        node.restart().wait_ready()
        self.assertEqual(node.schedules("GetSchedule", **key)["schedule"]["job"]["group"], "a")
        (ticked,) = node.reserve("q", PATIENCE_S // 2)
        node.schedules("PutSchedule", job={"group": "b"}, timing={"every": "366d"}, **key)
        node.schedules("RunSchedule", **key)
        self.assertEqual(ticked["group"], "a")
        self.assertEqual([(group["name"], group["reserved"], group["ready"])
                          for group in node.call("ListGroups", queue="q")["groups"]],
                         [("a", "1", "0"), ("b", "0", "1")])

    def test_stopped_group_is_reported_without_blaming_the_workers(self) -> None:
        node = self.node
        node.call("Enqueue", queue="plain", jobs=[{}])
        node.call("PauseQueue", queue="plain")  # or it would come to lack workers itself
        self.set_queue(group_failure="stop", alert_age="1s")
        buried = self.add("ab", buried=True)
        self.add("a")
        wait_until(lambda: node.metrics().get(AGE, 0) > 2 and "queue_late" in self.problems())
        problems = self.problems()
        self.assertNotIn("queue_no_workers", problems)
        self.assertIn("wait for their groups", problems["queue_late"])
        self.assertIn("1 group stopped by a buried job: kick or delete", node.text("problems", 0))
        self.assertEqual(
            {name: value for name, value in node.metrics().items() if "groups{" in name},
            {f'holdfast_queue_{name}{{queue="q"}}': value for name, value in
             (("groups", 2), ("waiting_groups", 1), ("stopped_groups", 1),
              ("overridden_groups", 0), ("paused_groups", 0), ("waits_for_groups", 1))})
        node.call("DeleteJobs", job_ids=buried)
        wait_until(lambda: "queue_no_workers" in self.problems())
        self.assertNotIn("queue_groups_stopped", self.problems())

    def test_paused_group_is_a_notice_and_hides_no_late_job(self) -> None:
        node = self.node
        self.set_queue(alert_age="1s")
        node.call("UpdateGroup", queue="q", group="a", overrides={"paused": True})
        self.add("a" * 9)
        node.call("Enqueue", queue="clock", jobs=[{}])
        wait_until(lambda: node.metrics().get(AGE.replace('"q"', '"clock"'), 0) > 2)
        metrics = node.metrics()
        self.assertEqual(
            [metrics[f'holdfast_queue_{name}{{queue="q"}}'] for name in (
                "oldest_ready_age_seconds", "overridden_groups", "paused_groups",
                "paused_group_jobs")], [0, 1, 1, 9])
        self.assertEqual([kind for kind, text in self.problems().items() if "'q'" in text],
                         ["queue_groups_paused"])
        # After a restart, the other group's job is only on disk.
        self.add("b")
        node.restart().wait_ready()
        wait_until(lambda: "queue_late" in self.problems())

    def test_overrides_change_on_a_full_disk_and_bind_beanstalkd(self) -> None:
        node = self.node
        (job,) = self.add("a", text="x")
        node.call("UpdateGroup", queue="q", group="old", overrides={"maxRate": {"jobs": 1}})
        node.settings["min_free_bytes"] = "1000TiB"
        node.restart()
        enqueue = b'{"queue": "other", "jobs": [{}]}'
        wait_until(
            lambda: "DISK_FULL" in node.request("POST", "/v1/Holdfast/Enqueue", enqueue, JSON)[1])
        wait_until(lambda: node.request("GET", "/v1/Holdfast/ListQueues")[0] == 200)
        node.call("UpdateGroup", queue="q", group="a", overrides={"paused": True})
        node.call("UpdateGroup", queue="q", group="old", update_mask="maxRate")
        groups = node.call("ListGroups", queue="q", only_overridden=True)["groups"]
        self.assertEqual([(group["name"], group["wait"]) for group in groups],
                         [("a", "GROUP_WAIT_PAUSED")])
        with node.send(f"reserve-job {job}\r\n".encode(), "beanstalk").makefile("rb") as replies:
            self.assertEqual(replies.readline(), b"NOT_FOUND\r\n")

    def test_age_counts_grouped_jobs_behind_newer_ones(self) -> None:
        self.add("a" * 5, priority=9)
        wait_until(lambda: self.node.metrics().get(AGE, 0) > 1)
        self.add("b" * 5, priority=1)
        for priority in range(10, 20):
            self.add("-" * 5, priority=priority)
        self.node.await_metric('holdfast_queue_jobs{queue="q",state="ready"}', 60)
        self.assertGreater(self.node.metrics()[AGE], 1)


if __name__ == "__main__":
    overlap.main()
