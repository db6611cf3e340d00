"""A cluster's life, driven by Helm and Kubernetes' controllers, with pods as processes."""

from tests.harness.process import run
from tests.harness.wait import wait_until
from tests.kubernetes.chart import HOLDFAST
from tests.kubernetes.cluster_case import ClusterCase
from tests.kubernetes.control_plane import CORE, NAMESPACE
from tests.kubernetes.load import QUEUES
from tests.kubernetes.release import NODES, WAIT, operate

KEPT = [f"kept.{number}" for number in range(32)]


class LifecycleTest(ClusterCase):
    def test_default_chart(self):
        release = self.release
        with self.scenario():
            release.install()
            self.assertCountEqual([node["zone"] for node in release.settled(3)], "abc")
            ca = release.secret("holdfast-tls-1", "ca.crt")
            self.scrape()
            self.add_kept_jobs(ca)
            with self.under_load(ca):
                self.restart_in_turn()
            with self.under_load(ca):
                self.lose_volume()
            with self.under_load(ca):
                self.grow_and_shrink()
            with self.under_load(ca):
                backup = release.back_up()
            self.assertIn("running cluster", release.upgrade(f"restore.file={backup}", codes=[1]))
            release.destroy()
            self.assertIn("no data volumes", release.install(codes=[1]))
            release.install("restore.file=.", codes=[1])
            self.assertIn("not succeeded", release.upgrade("restore.file=", codes=[1]))
            self.assertIn(backup, self.kubelet.pods("holdfast-restore")[-1].log())
            release.upgrade(f"restore.file={backup}")
            self.start_restored(ca)

    def test_own_certificates_rollback_and_repairs(self):
        release = self.release
        values = "backup.accessMode=ReadWriteMany,settings.shards=4"
        with self.scenario():
            ca = self.store_certificates(1, 2, 3, 4)
            release.install(values, "tls.existingSecret=certs", "replicaCount=4")
            release.settled(4)
            self.add_kept_jobs(ca)
            with self.under_load(ca):
                self.assertIn("lacks node-5.pem", release.upgrade("replicaCount=5", codes=[1]))
                self.store_certificates(5)
                release.upgrade("replicaCount=5")
                release.settled(5)
                release.cli("cluster", "drain", "4")  # As an interrupted shrink leaves it.
                # The second rollback brings node 5 back on the volume from before its removal.
                for pods in (4, 5):
                    operate("helm", "rollback", "holdfast", *WAIT)
                    release.settled(pods)
                self.assertIn("pre-upgrade",
                              release.upgrade("replicaCount=2,founders=2", codes=[1]))
                release.settled(5)
            self.repair_stopped_cluster()
            backup = release.back_up()
            release.destroy()
            release.install(values, "tls.existingSecret=new-certs", f"restore.file={backup}",
                            "restore.onto=founders")
            self.start_restored(ca)

    def test_rollback_revives_no_token(self) -> None:
        with self.scenario():
            self.release.install("settings.shards=4")
            self.release.upgrade("auth.tokens.leaked={work:*}")
            operate("helm", "rollback", "holdfast", 1, *WAIT)
            self.assertIn("no-revoked-tokens",
                          operate("helm", "rollback", "holdfast", 2, codes=[1]))
            self.assertRaises(KeyError, self.release.secret, "holdfast-tokens", "leaked.token")

    def test_recovery_from_one_volume(self):
        release = self.release
        with self.scenario():
            release.install("settings.shards=4")
            ca = release.secret("holdfast-tls-1", "ca.crt")
            self.add_kept_jobs(ca)
            release.settled(3)
            release.upgrade("recover.node=2,recover.args={--unsafe}")
            operate("kubectl", "delete", "job/holdfast-recover", "pvc/data-holdfast-1",
                    "pvc/data-holdfast-3")
            self.start_restored(ca)
            self.assertIn("no-rollback-to-repair",
                          operate("helm", "rollback", "holdfast", codes=[1]))
            operate("helm", "rollback", "holdfast", 3, "--no-hooks", *WAIT)
            self.assertEqual(len(self.kubelet.pods("holdfast-recover")), 1)

    def test_encrypted_backups(self):
        release = self.release
        values = "settings.shards=4,backup.keySecret=backup-key"
        old, new = (run(HOLDFAST, "backup", "key").stdout for _ in range(2))
        with self.scenario():
            release.install("settings.shards=4")
            ca = release.secret("holdfast-tls-1", "ca.crt")
            self.add_kept_jobs(ca)
            plain = release.back_up()
            self.store_backup_keys(old)
            before = self.founders()
            release.upgrade(values)
            self.assertEqual(before, self.founders())
            encrypted = release.back_up()
            release.destroy()

            self.store_backup_keys(new)
            release.install(values, f"restore.file={plain}", codes=[1])
            self.assertIn("--allow-plain", self.kubelet.pods("holdfast-restore")[-1].log())
            release.upgrade("restore.args={--allow-plain}")
            release.destroy()
            release.install(values, f"restore.file={encrypted}", codes=[1])
            self.assertIn("wrong key", self.kubelet.pods("holdfast-restore")[-1].log())
            self.store_backup_keys(new + old)
            release.upgrade(f"restore.file={encrypted}")
            self.start_restored(ca)

    def store_backup_keys(self, keys):
        secret = run("kubectl", "create", "secret", "generic", "backup-key", "--dry-run=client",
                     "--from-file=backup.key=/dev/stdin", "-oyaml", stdin=keys).stdout
        operate("kubectl", "apply", "-f-", stdin=secret)

    def add_kept_jobs(self, ca):
        with self.release.client(ca) as client:
            for queue in KEPT:
                client.enqueue_many(queue, list(range(10)))

    def start_restored(self, ca):
        self.release.upgrade("restore.file=,recover.node=0")
        with self.release.client(ca) as client:
            for queue in KEPT:
                self.assertEqual([job.data for job in client.reserve(queue, max_jobs=20)],
                                 list(range(10)))
            for queue in QUEUES:  # The backup has caught some of the load's jobs.
                for job in client.reserve(queue, max_jobs=100):
                    client.delete(job)
        with self.under_load(ca):
            self.release.settled(3)

    def scrape(self):
        """Follows the ServiceMonitor. Prometheus sends the pod's address as the Host."""
        (monitor,) = self.plane.items("/apis/monitoring.coreos.com/v1/servicemonitors")
        (endpoint,) = monitor["spec"]["endpoints"]
        labels = ",".join(map("=".join, monitor["spec"]["selector"]["matchLabels"].items()))
        (service,) = self.plane.items(f"{CORE}/services?labelSelector={labels}")
        port = {port["name"]: port["port"] for port in service["spec"]["ports"]}[endpoint["port"]]
        target, tls = f"{self.release.pod(2).address}:{port}", endpoint["tlsConfig"]
        ca = self.plane.folder / "scrape.pem"
        ca.write_text(self.release.secret(**tls["ca"]["secret"]))
        curl = ["curl", "-fsS", "--cacert", ca, "--connect-to", f"::{target}", f"-HHost: {target}",
                f"{endpoint['scheme']}://{tls['serverName']}{endpoint['path']}"]
        token = self.release.secret(**endpoint["authorization"]["credentials"])
        self.assertIn("holdfast_ready 1", run(*curl, "--oauth2-bearer", token).stdout)
        self.assertIn("401", run(*curl, codes=[22]).stderr)

    def restart_in_turn(self):
        before = self.founders()
        self.release.upgrade("settings.max-body-bytes=2MiB")
        self.assertFalse(before & self.founders())
        self.release.settled(3)

    def lose_volume(self):
        old = self.release.pod(3)
        operate("kubectl", "delete", "pvc/data-holdfast-3", "pod/holdfast-3")
        wait_until(lambda: self.release.pod(3) is not old)
        wait_until(lambda: "cluster replace 3" in self.release.pod(3).log())
        self.release.cli("cluster", "replace", "3")
        operate("kubectl", "wait", "--for=condition=Ready", "pod/holdfast-3", "--timeout=5m")
        self.release.settled(3)

    def grow_and_shrink(self):
        before = self.founders()
        for pods in (6, 3):
            self.release.upgrade(f"replicaCount={pods}")
            self.release.settled(pods)
        self.assertEqual(before, self.founders())

    def repair_stopped_cluster(self):
        """A lost Secret stops every node. An upgrade must work without their help."""
        self.store_certificates(6, name="new-certs")
        operate("kubectl", "delete", "secret", "certs")
        operate("kubectl", "delete", "pods", "-l", NODES)
        self.release.upgrade("tls.existingSecret=new-certs", wait=())
        operate("kubectl", "delete", "pods", "-l", NODES)
        self.release.settled(5)

    def store_certificates(self, *nodes, name="certs"):
        folder = self.plane.folder / "own"
        run(HOLDFAST, "cert", "create", "--dir", folder,
            *(f"--node={node}=holdfast,holdfast.{NAMESPACE}.svc" for node in nodes))
        files = [f"--from-file={path}" for path in (folder / "ca.pem", *folder.glob("node-*"))]
        secret = run("kubectl", "create", "secret", "generic", name, *files,
                     "--dry-run=client", "-oyaml").stdout
        operate("kubectl", "apply", "-f-", stdin=secret)
        return (folder / "ca.pem").read_text()
