"""Forks that skip Python's hooks. In uWSGI's children, every enqueue once timed out."""

from __future__ import annotations

import http.client
import os
import re
import shutil
import signal
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor

from node_case import PATIENCE_S, NodeTest, main, wait_until

PLUGIN = f"python{sys.version_info.major}{sys.version_info.minor}"
HAS_UWSGI = shutil.which("uwsgi-core") and os.path.exists(
    f"/usr/lib/uwsgi/plugins/{PLUGIN}_plugin.so"
)
WEB = """
    import threading
    from holdfast_queue._transport import _enqueue_stream, _producer
    _enqueue_stream._IDLE_S = _producer._IDLE_S = 3600
    for _ in range(30):  # enough to open a stream elsewhere
        hf.enqueue("at-import", 1)
    while threading.active_count() > 1:  # The master keeps no idle thread.
        time.sleep(0.01)
    def application(environ, respond):
        job_id = hf.enqueue(QUEUE, 1)
        respond("200 OK", [])
        return [f"{hf.get_job(job_id).state} {os.getpid()}".encode()]
"""
IN_CHILD = """
    import ctypes, threading
    from holdfast_queue._transport import _grpc_use
    def in_child(function):
        if ctypes.PyDLL(None).fork() == 0:
            print("child:", function())
            sys.exit()
        assert os.wait()[1] == 0
"""
HELD_LOCKS = """
    locks = (_grpc_use._gate, hf._lock, hf._producer._changed, hf._watcher._lock)
    held, ended = threading.Event(), threading.Event()
    def hold():
        for lock in locks:
            lock.acquire()
        held.set()
        ended.wait()
        for lock in locks:
            lock.release()
    threading.Thread(target=hold, daemon=True).start()
    held.wait()
    def work():
        worker = Worker(hf)
        worker.job(QUEUE)(lambda job: job.data)
        with worker:
            return hf.enqueue_and_wait(QUEUE, True)
    in_child(lambda: True)  # Its exit flushes the client.
    in_child(hf.flush)
    in_child(lambda: hf.close() is None)
    in_child(lambda: Client(hf.endpoints).enqueue(QUEUE, 1) > 0)
    in_child(lambda: asyncio.run(AsyncClient(hf).enqueue(QUEUE, 1)) > 0)
    in_child(work)
    ended.set()
"""
ORDERS = """
    many = Client([f"127.0.0.1:{port}" for port in range(1, 30)])  # It never connects.
    for _ in range(2):
        in_child(lambda: many.flush() and [node.endpoint for node in many._nodes._nodes])
"""
DESCRIPTORS = """
    import pathlib
    hf.enqueue(QUEUE, 1)
    sockets = [path for path in pathlib.Path("/dev/fd").iterdir() if path.is_socket()]
    if os.fork() == 0:
        print("child:", {path.exists() for path in sockets})
        os._exit(0)
    os.wait()
"""


class ForkTest(NodeTest):
    def children_of(self, code: str) -> list[str]:
        self.assertEqual(self.program(IN_CHILD + code).wait(PATIENCE_S), 0, self.output())
        return re.findall(r"child: (.*)", self.output())

    def test_a_child_waits_for_no_lock_of_its_parent(self) -> None:
        self.assertEqual(self.children_of(HELD_LOCKS), ["True"] * 6)

    def test_children_spread_over_the_nodes(self) -> None:
        first, second = self.children_of(ORDERS)
        self.assertNotEqual(first, second)

    def test_a_child_cannot_reuse_the_descriptor_of_a_connection(self) -> None:
        """grpcio 1.51 once wrote a ping into an HTTP response."""
        self.assertEqual(self.children_of(DESCRIPTORS), ["{True}"])

    @unittest.skipUnless(HAS_UWSGI, "needs uwsgi-core and its plugin for this Python")
    def test_the_children_of_uwsgi_and_their_replacements_enqueue(self) -> None:
        command = ["uwsgi-core", "--plugin", PLUGIN, "--home", sys.prefix, "--module", "program"]
        command += ["--master", "--processes=2", "--threads=4", "--http-socket", "127.0.0.1:0"]
        self.program(WEB, "-c", f"import os; os.execvp('uwsgi-core', {command})")
        address = wait_until(lambda: re.search(r"TCP address (\S+) ", self.output()))[1]

        def get(_: int) -> int:
            connection = http.client.HTTPConnection(address, timeout=PATIENCE_S)
            self.addCleanup(connection.close)
            connection.request("GET", "/")
            state, _, pid = connection.getresponse().read().partition(b" ")
            self.assertEqual(state, b"ready", self.output())
            return int(pid)

        with ThreadPoolExecutor(8) as pool:
            children = set(pool.map(get, range(40)))
            for child in children:
                os.kill(child, signal.SIGKILL)
            self.expect("Respawned uWSGI worker", len(children))
            list(pool.map(get, range(40)))
        self.assertEqual(self.hf.get_queue(self.queue).counts.ready, 80)


if __name__ == "__main__":
    main()
