"""A node that cannot get memory or a thread says so, exits with code 1, and loses nothing."""

import contextlib
import json
import os
import pathlib
import resource
import shutil
import signal
import socket
import sys
import unittest

from tests.harness.node import Node
from tests.harness.ports import ANY_PORT, split_address
from tests.harness.process import run, temporary_folder
from tests.harness.wait import PATIENCE_S, wait_until

MIB = 1 << 20
NO_MEMORY = "holdfast exits: it cannot get more memory. Raise"
NO_THREAD = "holdfast exits: it cannot start a thread. Raise"


class ExhaustionTest(unittest.TestCase):
    def starts_with(self, node: Node, prefix: list[object], message: str) -> bool:
        """Restarts the node under a limit. False: it has exited with the message."""
        node.kill()
        node.log.write_text("")
        node.prefix = prefix
        node.start()
        wait_until(lambda: not node.running() or (node.data / "ports.json").exists())
        if node.running():
            return True
        self.assertEqual(node.wait(), 1, (prefix, node.log_tail()))
        self.assertRegex(node.log_tail(), message)
        return False

    def check_ready_jobs(self, node: Node, at_least: int) -> None:
        self.assertTrue(self.starts_with(node, [], ""))
        queue = node.wait_ready().ask("queue", "show", "default")
        self.assertGreaterEqual(int(queue["counts"]["ready"]), at_least)

    def test_too_little_memory_at_any_point_of_the_start(self) -> None:
        node = self.enterContext(Node(sys.argv[1], shards=2, loops=2))
        node.cli("enqueue", "default", "body")
        # A stack has 8 MiB, so each thread fails in turn, also those of gRPC and RocksDB.
        for mib in range(16, 2000, 7):
            limits = ["prlimit", f"--data={mib * MIB}", f"--stack={8 * MIB}"]
            if self.starts_with(node, [*limits], f"{NO_MEMORY}|{NO_THREAD}"):
                break
        self.assertGreater(mib, 100)
        self.check_ready_jobs(node, 1)

    def test_a_limit_on_processes(self) -> None:
        # The limit does not apply to root.
        user = ["setpriv", "--reuid=65534"] if os.getuid() == 0 else []
        if run(*user, "true", codes=range(256)).returncode != 0:
            self.skipTest("root cannot become another user here")
        folder = pathlib.Path(self.enterContext(temporary_folder("/tmp")))
        folder.chmod(0o755)
        binary = shutil.copy(sys.argv[1], folder)
        for command in (["serve", "--data-dir", folder / "data", "--listen", ANY_PORT],
                        ["beanstalkd", "-l", "127.0.0.1", "-p", 0]):
            done = run(*user, "prlimit", "--nproc=1", binary, *command, codes=[1])
            self.assertIn(NO_THREAD, done.stderr)

    def test_memory_ends_under_load(self) -> None:
        node = self.enterContext(Node(sys.argv[1], shards=2, listen_beanstalk=ANY_PORT,
                                      unflushed_bytes="1GiB", log_format="json"))
        address, inserted = split_address(node.ports()["beanstalk"]), 0
        with (socket.create_connection(address, PATIENCE_S) as client,
              client.makefile("rb") as replies, contextlib.suppress(ConnectionError)):
            for _ in range(900):
                client.sendall(b"put 0 0 60 %d\r\n%s\r\n" % (MIB, bytes(MIB)))
                inserted += replies.readline().startswith(b"INSERTED")
                if inserted == 3:
                    resource.prlimit(node.pid, resource.RLIMIT_AS, (MIB, MIB))
        self.assertEqual(node.wait(), 1)
        lines = [json.loads(line) for line in node.log.read_text().splitlines()]
        self.assertRegex(next(line["message"] for line in lines if line["level"] == "critical"),
                         NO_MEMORY)
        self.check_ready_jobs(node, inserted)

    def test_a_later_thread_cannot_start(self) -> None:
        node = self.enterContext(Node(sys.argv[1], shards=2, env={
            "GLIBC_TUNABLES": "glibc.pthread.stack_cache_size=0"}))
        pages = int(pathlib.Path(f"/proc/{node.pid}/statm").read_text().split()[0])
        limit = pages * resource.getpagesize() + MIB
        resource.prlimit(node.pid, resource.RLIMIT_AS, (limit, limit))
        node.cli("workers", "--timeout", "1s", codes=range(256))  # its first call starts a thread
        self.assertEqual(node.wait(), 1)
        self.assertIn(NO_THREAD, node.log_tail())

    def test_another_abort_is_still_a_crash(self) -> None:
        node = self.enterContext(Node(sys.argv[1], shards=1, prefix=["prlimit", "--core=0"]))
        node.signal(signal.SIGABRT)
        self.assertEqual(node.wait(), -signal.SIGABRT)


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]])
