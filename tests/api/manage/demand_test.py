"""The demand for workers, and the KEDA recipe in docs/autoscaling.md."""

import contextlib
import fcntl
import http.client
import json
import math
import pathlib
import re
import ssl
import unittest
import urllib.parse
from typing import Any

import yaml

from tests.api.http.http_node import HOLDFAST, Node
from tests.harness import overlap
from tests.harness.cluster import Cluster, member_settings
from tests.harness.ports import ANY_PORT
from tests.harness.process import Process, run
from tests.harness.wait import PATIENCE_S

PATH = "/v1/Manage/GetDemand?queue=q"


def demand(node: Node, query: str = "") -> Any:
    return json.loads(node.request("GET", PATH + query)[1]).get("demand")


class DemandTest(unittest.TestCase):
    def setUp(self) -> None:
        self.node = Node(self).wait_ready()

    def after(self, command: str) -> Any:
        self.node.cli(*command.split())
        return demand(self.node)

    def lease(self) -> str:
        return str(self.node.ask("reserve", "q", "--lease", "1h", "--wait", "120s")[0]["lease"])

    def test_an_absent_queue_has_no_demand_until_a_job_is_due(self) -> None:
        self.assertEqual(demand(self.node), 0)
        self.assertEqual(self.node.cli("queue", "demand", "q").stdout, "0\n")
        self.assertEqual(self.node.ask("queue", "list"), [])
        for wrong in (PATH[:-1], PATH + "%20x", PATH + "&job_time=2d"):
            self.assertEqual(self.node.request("GET", wrong)[0], 400)
        self.node.call("Enqueue", queue="q", jobs=[{"delay": "1h"}, {"buried": True}])
        self.assertEqual(demand(self.node), 0)
        self.node.call("Enqueue", queue="q", jobs=[{"delay": "50ms"}])
        self.node.wait_until(lambda: demand(self.node) == 1)

    def test_running_jobs_count_under_every_limit(self) -> None:
        self.assertEqual(self.after("enqueue q x --count 100"), 100)
        leases = [self.lease() for _ in range(3)]
        for command, expected in (("pause q", 3), ("resume q", 100),
                                  ("queue set q --max-reserved 10", 10),
                                  ("queue set q --max-reserved 1", 3),
                                  ("queue set q --max-reserved 0 --max-rate 20/s", 20),
                                  (f"release {leases[0]} --hold-queue 1h", 2), ("resume q", 20),
                                  ("queue set q --max-rate 2/s", 3)):
            self.assertEqual(self.after(command), expected, command)
        self.assertEqual(demand(self.node, "&job_time=30s"), 60)
        self.assertEqual(self.node.ask("queue", "demand", "q", "--job-time", "1h"), {"demand": 100})
        self.assertEqual(
            self.after("queue set q --push queue:copies --accept work_queue_becomes_topic"), 0)

    def test_an_empty_rate_bucket_keeps_a_worker(self) -> None:
        for limit in ("--max-rate", "--group-max-rate"):
            self.after(f"queue set q {limit} 1/d")
            self.assertEqual(self.after("enqueue q x --count 9 --group a"), 1)
            self.assertEqual(self.after(f"delete {self.lease()}"), 1)
            self.assertEqual(self.after("queue delete q"), 0)

    def test_workers_grow_until_they_reach_a_groups_rate(self) -> None:
        # The demand was the running jobs plus one, which is within an autoscaler's tolerance.
        self.after("queue set q --group-max-rate 10/s")
        self.assertEqual(self.after("enqueue q x --count 50 --group a"), 2)
        for expected in (4, 6, 8, 10, 10, 10):
            self.lease()
            self.assertEqual(demand(self.node), expected)
        self.assertEqual(demand(self.node, "&job_time=30s"), 14)
        self.assertEqual(demand(self.node, "&job_time=100ms"), 7)
        self.after("queue set q --group-max-reserved 8")
        self.node.wait_until(lambda: demand(self.node, "&job_time=30s") == 8)

    def test_groups_count_up_to_their_limits(self) -> None:
        self.after("queue set q --group-max-reserved 2 --group-failure stop")
        self.node.call("Enqueue", queue="q", jobs=[{"group": group} for group in "abc" * 10])
        lease = self.lease()
        self.assertEqual(demand(self.node), 6)
        self.assertEqual(self.after(f"bury {lease}"), 4)
        self.assertEqual(self.after(f"release {self.lease()} --hold-group 1h"), 2)
        self.assertEqual(self.after("enqueue q x --count 5"), 7)
        self.node.restart().wait_ready()
        self.assertEqual(demand(self.node), 7)


class ClusterTest(unittest.TestCase):
    def test_all_nodes_agree_and_a_minority_fails(self) -> None:
        nodes = [Node(self, **settings) for settings in member_settings(3)]
        for node in nodes:
            node.wait_ready()
        nodes[0].cli("queue", "set", "q", "--group-max-reserved", 3)
        nodes[0].cli("enqueue", "q", "x", "--count", 9, "--group", "a")
        self.assertEqual([node.ask("queue", "demand", "q") for node in nodes], [{"demand": 3}] * 3)
        for node in nodes[1:]:
            node.kill()
        self.assertEqual(nodes[0].request("GET", PATH + "-absent")[0], 503)


class RecipeTest(unittest.TestCase):
    """Plays KEDA's part, without its delays."""

    def setUp(self) -> None:
        manual = pathlib.Path("docs/autoscaling.md").read_text(encoding="utf-8")
        script, manifests = re.findall(r"```(?:sh|yaml)\n(.*?)```", manual, re.DOTALL)
        authentication, scaled = yaml.safe_load_all(manifests)
        self.spec = scaled["spec"]
        (trigger,) = self.spec["triggers"]
        self.metadata = trigger["metadata"]
        (secret,) = authentication["spec"]["secretTargetRef"]
        self.assertEqual(trigger["authenticationRef"], authentication["metadata"])
        self.assertEqual([trigger["type"], trigger["metricType"], self.metadata["authMode"],
                          secret["parameter"]], ["metrics-api", "AverageValue", "bearer", "token"])
        self.assertIn(f"generic {secret['name']} --from-file={secret['key']}=keda.token", script)

        self.node = node = self.enterContext(
            Cluster(HOLDFAST, 1, tls=True, auth="required", shards=1, listen_http=ANY_PORT))[0]
        admin = node.cli("token", "create", "admin", "--data-dir", node.data).stdout.strip()
        node.client_env |= {"HOLDFAST_TOKEN": admin, "HOLDFAST_ENDPOINT": node.address}
        run("sh", "-ec", f'holdfast() {{ "$0" "$@"; }}; cd "$1"; {script.splitlines()[0]}',
            HOLDFAST, node.folder, env=node.client_env)
        self.workers: list[Process] = []

    def poll(self) -> Any:
        url = urllib.parse.urlsplit(self.metadata["url"])
        trust = ssl.create_default_context(cafile=self.node.client_env["HOLDFAST_CA"])
        token = (self.node.folder / "keda.token").read_text()
        with contextlib.closing(http.client.HTTPSConnection(
                self.node.ports()["http"], context=trust, timeout=PATIENCE_S)) as connection:
            connection.request("GET", f"{url.path}?{url.query}",
                               headers={"Host": url.netloc, "Authorization": f"Bearer {token}"})
            response = connection.getresponse()
            self.assertEqual(response.status, 200)
            return json.load(response)[self.metadata["valueLocation"]]

    def scale(self) -> int:
        target = self.metadata["targetValue"]
        wanted = min(max(math.ceil(self.poll() / float(target)), self.spec["minReplicaCount"]),
                     self.spec["maxReplicaCount"])
        while len(self.workers) < wanted:
            self.workers.append(self.enterContext(Process(
                [HOLDFAST, "work", "mail", "--parallel", target, "--",
                 "flock", self.node.folder / "done", "tee", "-a", self.node.folder / "done"],
                env=self.node.client_env)))
        while len(self.workers) > wanted:
            self.workers.pop().stop()
        return len(self.workers)

    def await_running(self, jobs: int) -> None:
        self.node.wait_until(lambda: len(
            self.node.ask("jobs", "list", "mail", "--state", "reserved")) == jobs)

    def test_workers_follow_the_queue_from_zero_to_zero(self) -> None:
        cli, done = self.node.cli, self.node.folder / "done"
        self.assertEqual(self.scale(), 0)
        cli("queue", "set", "mail", "--max-reserved", 6)
        bodies = [f"{n}," for n in range(11)]
        cli("enqueue", "mail", "--lines", "-", stdin="\n".join(bodies))
        with done.open("w") as gate:
            fcntl.flock(gate, fcntl.LOCK_EX)  # No job can finish.
            self.assertEqual(self.scale(), 2)
            self.await_running(6)
            cli("queue", "set", "mail", "--max-reserved", 0)
            self.assertEqual(self.scale(), 3)
            self.await_running(11)
            cli("pause", "mail")
            cli("enqueue", "mail", "last,")
            self.assertEqual(self.scale(), 3)
        self.node.wait_until(lambda: self.scale() == 0)
        cli("resume", "mail")
        self.assertEqual(self.scale(), 1)
        self.node.wait_until(lambda: self.scale() == 0)
        self.assertCountEqual(re.findall(r"\w+,", done.read_text()), [*bodies, "last,"])


if __name__ == "__main__":
    overlap.main()
