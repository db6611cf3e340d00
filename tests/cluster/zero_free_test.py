"""A node whose disk has 0 bytes free starts and drains.

    zero_free_test.py HOLDFAST [CLASS]

Each disk is a tmpfs in the test's own mount namespace.
"""

import base64
import contextlib
import json
import os
import pathlib
import random
import signal
import subprocess
import sys
import unittest
import uuid

from tests.harness.cluster import member_settings
from tests.harness.node import Node
from tests.harness.process import run, temporary_folder
from tests.harness.wait import PATIENCE_S, wait_until

MIB = 1 << 20
JOB_BYTES = 32 << 10
OWN_MOUNTS = ["unshare", "--map-root-user", "--mount"]
SETTINGS = {"shards": 4, "listen_http": "127.0.0.1:0", "min_free_bytes": "16MiB"}
ANY_CODE = range(256)


class Disk:
    """A small file system, on which the file `other` stands for another program."""

    def __init__(self, test, options="size=512m"):
        self.path = pathlib.Path(test.enterContext(temporary_folder()))
        run("mount", "-t", "tmpfs", "-o", options, "tmpfs", self.path)
        test.addCleanup(run, "umount", self.path)

    def free_bytes(self):
        space = os.statvfs(self.path)
        return space.f_bavail * space.f_frsize

    def fill(self):
        """Writes until nothing is free."""
        with (self.path / "other").open("ab", buffering=0) as other:
            for size in (MIB, 4096):
                with contextlib.suppress(OSError):
                    while other.write(bytes(size)):
                        pass

    def take(self, size):
        with (self.path / "other").open("ab") as other:
            other.write(bytes(size))

    def fill_beside(self, stopped):
        """Fills the disk of a stopped node. Node.start() would free the block of ports.json."""
        (stopped.data / "ports.json").unlink(missing_ok=True)
        self.fill()

    def empty(self):
        (self.path / "other").unlink()


def call(node, method, **request):
    """Returns the response or the error. It never retries."""
    status, text = node.request("POST", f"/v1/Holdfast/{method}", json.dumps(request),
                                {"Content-Type": "application/json"})
    return json.loads(text) if status == 200 else {"error": json.loads(text)}


def insist(node, method, **request):
    """Repeats a call until it succeeds, as a client library does."""
    request["request_id"] = uuid.uuid4().hex

    def attempt():
        response = call(node, method, **request)
        return None if "error" in response else [response]
    return node.wait_until(attempt, method)[0]


def log_bytes(node):
    return sum(file.stat().st_size for file in (node.data / "log").iterdir())


def refuses(node):
    return "DISK_FULL" in str(call(node, "Enqueue", queue="probe", jobs=[{}]))


def accepts(node):
    return "error" not in call(node, "Enqueue", queue="probe", jobs=[{}])


def produce(node, queue, mib):
    """Enqueues jobs that cannot be compressed, and returns their bodies."""
    source = random.Random(queue)
    bodies = [base64.b64encode(source.randbytes(JOB_BYTES * 3 // 4)).decode()
              for _ in range(mib * MIB // JOB_BYTES)]
    node.cli("enqueue", queue, "--lines", "-", stdin="\n".join(bodies))
    return bodies


def status(node):
    return node.cli("cluster", "status", codes=ANY_CODE).stdout


class OnSmallDisks(unittest.TestCase):
    def node(self, disk, **settings):
        node = Node(HOLDFAST, data_dir=disk.path / "data", **(SETTINGS | settings))
        self.addCleanup(node.close)
        return node

    def drain(self, node, queue, bodies):
        """Reserves and deletes all jobs, which must be `bodies`."""
        found = []
        while jobs := insist(node, "Reserve", queues=[queue], max_jobs=1000,
                             lease="1h").get("jobs"):
            found += [job["body"] for job in jobs]
            insist(node, "Delete", leases=[job["lease"] for job in jobs])
        self.assertEqual(len(found), len(bodies))
        self.assertTrue([base64.b64decode(body).decode() for body in found] == bodies)

    def await_ballast(self, node):
        node.wait_until(lambda: "has released the space" not in status(node))
        node.wait_until(lambda: accepts(node))


class Start(OnSmallDisks):
    def test_a_node_in_a_crash_loop_starts_each_time_and_drains(self):
        disk = Disk(self)
        node = self.node(disk).wait_ready()
        bodies = produce(node, "work", 2)
        node.kill()
        disk.fill_beside(node)
        self.assertEqual(disk.free_bytes(), 0)
        for end in (node.kill, node.stop, node.kill):
            node.start().wait_ready()
            end()
        # The other program takes all that the node has released.
        disk.fill_beside(node)
        node.start().wait_ready()
        self.assertTrue(refuses(node))
        self.assertIn("has released the space", status(node))
        node.wait_until(lambda: "disk_full" in str(node.ask("problems", codes=ANY_CODE)))
        self.drain(node, "work", bodies)
        disk.empty()
        self.await_ballast(node)

    def test_a_start_without_inodes_says_so(self):
        disk = Disk(self, "size=512m,nr_inodes=300")
        node = self.node(disk).wait_ready()
        bodies = produce(node, "work", 1)
        node.stop()
        (node.data / "ports.json").unlink()
        with contextlib.suppress(OSError):
            for number in range(300):
                (disk.path / f"other{number}").touch()
        self.assertEqual(node.start().wait(), 1)
        self.assertIn("out of inodes: delete 200 files", node.log_tail())
        for other in sorted(disk.path.glob("other*"))[:200]:
            other.unlink()
        self.drain(node.start().wait_ready(), "work", bodies)


class Drain(OnSmallDisks):
    def fill_and_drain(self, end):
        disk = Disk(self)
        node = self.node(disk).wait_ready()
        produce(node, "junk", 110)
        # A log with further spares would need no ballast.
        node.wait_until(lambda: log_bytes(node) <= 128 * MIB, ignore=FileNotFoundError)
        bodies = produce(node, "work", 5)
        if end:
            end(node)
            disk.fill_beside(node)
            node.start().wait_ready()
        else:
            # Otherwise the fill may also take the space that the node releases meanwhile.
            node.signal(signal.SIGSTOP)
            disk.fill()
            node.signal(signal.SIGCONT)
        node.wait_until(lambda: "has released the space" in status(node))
        node.wait_until(lambda: refuses(node))
        self.drain(node, "work", bodies)
        node.cli("purge", "junk")
        # The drain alone makes room for jobs. The ballast needs 192 MiB.
        node.wait_until(lambda: accepts(node))
        disk.empty()
        self.await_ballast(node)
        bodies = produce(node, "later", 1)
        node.kill()
        self.drain(node.start().wait_ready(), "later", bodies)
        self.drain(node, "work", [])

    def test_after_a_clean_stop(self):
        self.fill_and_drain(Node.stop)

    def test_after_a_kill(self):
        self.fill_and_drain(Node.kill)

    def test_without_a_restart(self):
        self.fill_and_drain(None)

    def test_a_start_without_any_ballast_says_what_to_free(self):
        disk = Disk(self)
        node = self.node(disk).wait_ready()
        bodies = produce(node, "work", 1)
        for _ in range(20):
            node.kill()
            disk.fill_beside(node)
            node.start()
            wait_until(lambda: not node.running() or (node.data / "ports.json").exists())
            if not node.running():
                break
        self.assertEqual(node.wait(), 1)
        self.assertIn("free 64 MiB outside", node.log_tail())
        other = disk.path / "other"
        os.truncate(other, other.stat().st_size - 64 * MIB)
        self.drain(node.start().wait_ready(), "work", bodies)


class Members(OnSmallDisks):
    def cluster(self, size, **settings):
        disks = [Disk(self, "size=768m") for _ in range(size)]
        nodes = [self.node(disk, **own, **settings)
                 for disk, own in zip(disks, member_settings(size), strict=True)]
        return disks, [node.wait_ready() for node in nodes]

    def test_a_member_catches_up_and_completes_a_quorum(self):
        disks, (full, second, third) = self.cluster(3)
        full.kill()
        disks[0].fill_beside(full)
        bodies = produce(second, "work", 15)
        full.start()
        full.wait_until(lambda: "has released the space" in status(second))
        third.stop()
        self.drain(second, "work", bodies)

    def test_a_cluster_whose_disks_are_all_full_drains(self):
        disks, nodes = self.cluster(3)
        bodies = produce(nodes[0], "work", 5)
        produce(nodes[0], "junk", 95)
        for disk, node in zip(disks, nodes, strict=True):
            node.kill()
            disk.fill_beside(node)
        for node in nodes:
            node.start()

        def is_full():
            # A flush may free a segment of the log. The other program takes that, too.
            if accepts(nodes[0]):
                for disk in disks:
                    disk.take(4 * MIB)
            return refuses(nodes[0])

        nodes[0].wait_ready().wait_until(is_full)
        self.drain(nodes[0], "work", bodies)
        nodes[0].cli("purge", "junk")
        nodes[0].wait_until(lambda: accepts(nodes[0]))

    def test_the_shards_move_off_a_full_member(self):
        disks, (first, *_, full) = self.cluster(4, replicas=3)
        wait = ("--wait", "--wait-timeout", PATIENCE_S)
        first.cli("cluster", "placement", *wait)
        bodies = {queue: produce(first, queue, 2) for queue in "abcdef"}
        full.kill()
        disks[3].fill_beside(full)
        full.start().ports()
        view = first.ask("cluster", "drain", 4, *wait)["placement"]
        self.assertEqual([node["copies"] for node in view["nodes"]], [4, 4, 4, 0])
        self.assertTrue(full.running())
        for queue, expected in bodies.items():
            self.drain(first, queue, expected)


if __name__ == "__main__":
    if "HOLDFAST_OWN_MOUNTS" not in os.environ:
        if subprocess.run([*OWN_MOUNTS, "true"], check=False).returncode != 0:
            print("SKIPPED: this system does not allow a mount namespace")
            sys.exit(0)
        os.environ["HOLDFAST_OWN_MOUNTS"] = "1"
        os.execvp(OWN_MOUNTS[0], [*OWN_MOUNTS, sys.executable, *sys.orig_argv[1:]])
    HOLDFAST = sys.argv.pop(1)
    unittest.main()
