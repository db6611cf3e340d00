"""No update stops a node that a quorum needs, and none blocks a repair."""

import collections

from tests.harness.process import run, temporary_folder
from tests.harness.wait import wait_until
from tests.kubernetes.chart import CHART, RELEASED_CHART
from tests.kubernetes.cluster_case import ClusterCase
from tests.kubernetes.control_plane import CORE
from tests.kubernetes.load import QUEUES
from tests.kubernetes.release import NODES, operate
from tools.releasing.checkout import RELEASED

SMALL = "settings.shards=4,backup.enabled=false,readyDelaySeconds=0"
RESTART = ("kubectl", "rollout", "restart", "statefulset/holdfast")


class UpdateTest(ClusterCase):
    def test_three_pods(self):
        with self.scenario():
            self.release.install(SMALL, chart=RELEASED_CHART)
            ca = self.release.secret("holdfast-tls-1", "ca.crt")
            with self.under_load(ca):
                self.upgrade_from_released_chart()
                self.upgrade_with_a_pod_down()
                self.grow_volumes()
                self.lose_a_pod_during_a_restart()
                self.upgrade_with_wrong_settings()
            self.end_a_wait_by_hand()
            self.stop_and_start_all_pods()
            with self.under_load(ca):
                self.release.settled(3)

    def test_upgrade_from_the_last_release(self):
        with self.scenario(), temporary_folder() as folder:
            run("git", "archive", f"--output={folder}/chart.tar", list(RELEASED)[-1], CHART)
            run("tar", "-C", folder, "-xf", f"{folder}/chart.tar")
            self.release.install(SMALL, chart=f"{folder}/{CHART}")
            before, claims = self.founders(), self.claims()
            with self.under_load(self.release.secret("holdfast-tls-1", "ca.crt")):
                self.release.upgrade(SMALL)
                self.release.await_rollout()
            self.assertFalse(before & self.founders())
            self.assertEqual(claims, self.claims())

    def test_stopped_shard(self):
        release = self.release
        with self.scenario():
            release.install(SMALL, "replicaCount=4")
            zones = collections.defaultdict(list)
            for node in release.settled(4):
                zones[node["zone"]].append(node["node_id"])
            # Each shard has a replica in each zone. So only the shards of the lost twin stop.
            single, _, twins = sorted(zones.values(), key=lambda nodes: (len(nodes), nodes))
            lost, last = [release.pod(single[0]), release.pod(twins[0])], release.pod(4)
            for pod in lost:
                pod.down.set()
            wait_until(lambda: not any(pod.running() for pod in lost))
            wait_until(lambda: "of 4 shards have no leader (" in run(
                *last.command("cluster", "status"), codes=[0, 5, 6]).stderr, pause_s=1)
            serving = [queue for queue in QUEUES[:8] if run(
                *last.command("reserve", queue, "--timeout=3s"), codes=[3, 4]).returncode == 3]
            self.assertIn(len(serving), range(1, 8))
            with self.under_load(release.secret("holdfast-tls-1", "ca.crt"), serving):
                release.await_ready(2)
                operate(*RESTART)
                self.assert_held(last)
                for pod in lost:
                    pod.down.clear()
                release.await_rollout()
            release.settled(4)

    def upgrade_from_released_chart(self):
        """Its pods have no hook, so the upgrade must not begin while one is down."""
        before, claims = self.founders(), self.claims()
        self.release.pod(1).down.set()
        self.release.await_ready(2)
        self.assertIn("a pod is not ready", self.release.upgrade(SMALL, codes=[1]))
        self.release.pod(1).down.clear()
        self.release.await_ready(3)
        self.release.upgrade(SMALL)
        self.assertFalse(before & self.founders())
        self.assertEqual(claims, self.claims())

    def upgrade_with_a_pod_down(self):
        """The pod returns only after its deletion, like one that needs the new values."""
        before, third = self.founders(), self.release.pod(3)
        self.release.pod(1).down.set()
        self.release.upgrade("settings.max-body-bytes=2MiB", wait=())
        self.assert_held(third)
        self.assertIn("majority", run(*third.command("cluster", "can-stop", "3"), codes=[1]).stderr)
        operate("kubectl", "delete", "pod", "holdfast-1")
        self.release.await_rollout()
        self.assertFalse(before & self.founders())

    def lose_a_pod_during_a_restart(self):
        first, second = self.release.pod(1), self.release.pod(2)
        operate(*RESTART)
        wait_until(second.deleted.is_set)
        first.down.set()
        self.assert_held(second)
        first.down.clear()
        self.release.await_rollout()

    def upgrade_with_wrong_settings(self):
        before = self.founders()
        self.assertIn("holdfast-check",
                      self.release.upgrade("settings.max-body-byte=1MiB", codes=[1]))
        self.assertIn("max-body-byte", self.kubelet.pods("holdfast-check")[-1].log())
        self.assertFalse([pod for pod in before if pod.deleted.is_set()])
        # Only a node can notice a missing file.
        self.release.upgrade("settings.push-ca=/misspelled", wait=())
        wait_until(lambda: "misspelled" in self.release.pod(3).log())
        self.release.upgrade("settings.push-ca=/etc/holdfast/tls/ca.pem")
        self.assertFalse(before & self.founders())
        self.assertEqual([pod.name for pod in self.kubelet.pods() if "misspelled" in pod.log()],
                         ["holdfast-3"])

    def grow_volumes(self):
        """Follows docs/kubernetes.md. After a `rollout restart`, the pods would restart too."""
        before = self.founders()
        for node in (1, 2, 3):
            operate("kubectl", "patch", "pvc", f"data-holdfast-{node}", "-p",
                    '{"spec": {"resources": {"requests": {"storage": "50Gi"}}}}')
        operate("kubectl", "wait", "pvc", "-l", NODES, "--timeout=5m",
                "--for=jsonpath={.status.capacity.storage}=50Gi")
        operate("kubectl", "delete", "statefulset", "holdfast", "--cascade=orphan")
        self.release.upgrade("storage.size=50Gi")
        self.assertIn("storage: 50Gi", run("kubectl", "get", "sts/holdfast", "-oyaml").stdout)
        self.assertFalse([pod for pod in before if pod.deleted.is_set()])

    def end_a_wait_by_hand(self):
        first, third = self.release.pod(1), self.release.pod(3)
        first.down.set()
        operate("kubectl", "delete", "pod", "holdfast-3", "--wait=false")
        self.assert_held(third)
        operate("kubectl", "delete", "service", "holdfast-ready")
        wait_until(lambda: not third.running())
        self.release.upgrade(SMALL, wait=())
        operate("kubectl", "get", "service", "holdfast-ready")

    def stop_and_start_all_pods(self):
        """Pod 1 is still down, so the others would wait for it if any pod stayed."""
        self.release.await_ready(2)
        operate("kubectl", "scale", "statefulset/holdfast", "--replicas=0")
        operate("kubectl", "wait", "--for=delete", "pods", "-l", NODES, "--timeout=5m")
        operate("kubectl", "scale", "statefulset/holdfast", "--replicas=3")
        self.release.await_ready(3)

    def claims(self):
        claims = self.plane.items(f"{CORE}/persistentvolumeclaims")
        return {claim["metadata"]["uid"] for claim in claims}
