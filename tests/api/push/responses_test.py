"""Responses that are streamed, cut off, endless or huge, and addresses that do not respond."""

import contextlib
import itertools
import pathlib
import re
import select
import socket
import threading
import unittest

from tests.api.push.push_node import Node, encoded
from tests.api.push.raw_receiver import RawReceiver, await_close, chunk, reset_at_close
from tests.api.push.receiver import Receiver
from tests.harness.ports import HOST
from tests.harness.wait import PATIENCE_S, wait_until

HEAD = b"HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\n"
CHUNKED = HEAD + b"Transfer-Encoding: chunked\r\n\r\n"
# The beginning and the end of a response with the body "begin end".
FRAMINGS = {"chunks": (CHUNKED + chunk(b"begin"), chunk(b" end") + chunk(b"")),
            "length": (HEAD + b"Content-Length: 9\r\n\r\nbegin", b" end"),
            "unframed": (HEAD + b"\r\nbegin", b" end")}
# The node keeps a body only for a job with a record.
RECORDS = {"plain": {}, "recorded": {"keep_finished": "3600s"}}
MIB = 1 << 20
BLOCK = b"x" * MIB
HUGE_BLOCKS = 64
GROWTH_BYTES_MAX = 48 * MIB


class PolledNode(Node):
    def counts(self, queue):
        """Asks by HTTP, which is much cheaper than the command line."""
        found = self.call("GetQueue", name=queue)["counts"]
        return {state: int(found[state]) for state in ("ready", "delayed", "reserved", "buried")
                if int(found[state])}


class SharedNode(unittest.TestCase):
    """The tests share a node, and each has its own queues."""

    @classmethod
    def setUpClass(cls):
        owner = unittest.TestCase()
        cls.addClassCleanup(owner.doCleanups)
        cls.node = PolledNode(owner, push_allow="only,localhost").wait_ready()

    def begin(self, name, respond, **settings):
        """Pushes one job without a record, and one with. Returns their ids by queue."""
        jobs = {}
        for kind, job in RECORDS.items():
            queue, receiver = f"{name}.{kind}", self.enterContext(RawReceiver(respond))
            self.node.subscribe(queue, receiver.url, **settings)
            jobs[queue] = self.node.enqueue(queue, **job)
        return jobs

    def outcome(self, queue, job):
        """Waits for the job's end. Returns "done", or the status of its subscriber."""
        self.node.wait_until(lambda: self.node.counts(queue) in ({}, {"buried": 1}))
        return self.node.statuses(job)[0] if self.node.counts(queue) else "done"

    def result(self, job):
        return self.node.call("WaitForJob", job_id=job, wait="100s")["job"]["end"]["result"]

    def check_done(self, jobs):
        self.assertEqual({queue: self.outcome(queue, job) for queue, job in jobs.items()},
                         dict.fromkeys(jobs, "done"))

    def check_failed(self, jobs, reason):
        for queue, job in jobs.items():
            status = self.outcome(queue, job)
            self.assertNotEqual(status, "done", queue)
            self.assertRegex(status["message"], reason, queue)


class Streams(SharedNode):
    def test_node_stays_until_the_response_has_ended(self):
        # Frameworks cancel a handler whose client has left, and the job was deleted as done.
        release, connections, jobs = threading.Event(), [], {}
        self.addCleanup(release.set)
        for name, (begin, end) in FRAMINGS.items():
            def respond(connection, begin=begin, end=end):
                connection.sendall(begin)
                connections.append(connection)
                release.wait(PATIENCE_S)
                connection.sendall(end)
            jobs |= self.begin(f"stream.{name}", respond)
        wait_until(lambda: len(connections) == len(jobs))
        self.assertEqual(select.select(connections, [], [], 1.3)[0], [], "the node has left")
        self.assertEqual([self.node.counts(queue) for queue in jobs], [{"reserved": 1}] * len(jobs))
        release.set()
        self.check_done(jobs)
        for name in FRAMINGS:
            self.assertEqual(self.result(jobs[f"stream.{name}.recorded"])["value"],
                             encoded(b"begin end"))

    def test_framed_response_that_is_cut_off_has_failed(self):
        for name, is_reset in itertools.product(("chunks", "length"), (False, True)):
            def respond(connection, name=name, is_reset=is_reset):
                connection.sendall(FRAMINGS[name][0])
                if is_reset:
                    reset_at_close(connection)
            self.check_failed(self.begin(f"cut.{name}.{is_reset}", respond),
                              "(?i)reset|did not end" if is_reset else "200 did not end")

    def test_response_without_framing_has_failed_if_it_is_reset(self):
        def respond(connection):
            connection.sendall(FRAMINGS["unframed"][0])
            reset_at_close(connection)
        self.check_failed(self.begin("cut.unframed", respond), "(?i)reset|did not end")

    def test_response_that_is_open_at_the_timeout_has_failed(self):
        def stall(name):
            return lambda connection: (connection.sendall(FRAMINGS[name][0]),
                                       await_close(connection))
        for jobs in [self.begin(f"stall.{name}", stall(name), timeout="0.5s") for name in FRAMINGS]:
            self.check_failed(jobs, "timeout")

    def test_failure_keeps_its_status_when_its_body_is_cut_off(self):
        response = b"HTTP/1.1 500 No\r\nContent-Length: 99\r\n\r\nout of paper"
        jobs = self.begin("cut.failure", lambda connection: connection.sendall(response))
        self.check_failed(jobs, "out of paper")
        self.assertEqual([self.node.statuses(job)[0]["status_code"] for job in jobs.values()],
                         [500, 500])
        waited = self.node.cli("jobs", "wait", jobs["cut.failure.recorded"], codes=range(256))
        self.assertIn(" buried: HTTP 500 from ", waited.stderr)

    @contextlib.contextmanager
    def bounded_memory(self):
        def peak_bytes():
            status = pathlib.Path(f"/proc/{self.node.pid}/status").read_text()
            return int(re.search(r"VmHWM:\s*(\d+)", status)[1]) * 1024
        before = peak_bytes()
        yield
        self.assertLess(peak_bytes() - before, GROWTH_BYTES_MAX)

    def test_huge_body_is_read_to_its_end_and_discarded(self):
        forms = {"chunks": (CHUNKED, chunk(BLOCK), chunk(b"")),
                 "length": (HEAD + b"Content-Length: %d\r\n\r\n" % (HUGE_BLOCKS * MIB), BLOCK, b""),
                 "unframed": (HEAD + b"\r\n", BLOCK, b"")}
        ended, jobs = [], {}
        with self.bounded_memory():
            for name, (head, block, end) in forms.items():
                def respond(connection, parts=(head, *[block] * HUGE_BLOCKS, end)):
                    for part in parts:
                        connection.sendall(part)
                    ended.append(True)
                jobs |= self.begin(f"huge.{name}", respond)
            self.check_done(jobs)
        wait_until(lambda: len(ended) == len(jobs))
        for name in forms:
            result = self.result(jobs[f"huge.{name}.recorded"])
            self.assertEqual((result["format"], result["value"]),
                             ("RESULT_FORMAT_LOST",
                              encoded(b"the receiver's answer was too long to be kept")))

    def test_endless_response_ends_at_the_timeout(self):
        def endless(head, part):
            def respond(connection):
                connection.sendall(head)
                while True:  # until the node leaves
                    connection.sendall(part)
            return respond
        line = b"X-Filler: " + b"x" * 1000 + b"\r\n"
        with self.bounded_memory():
            unframed = self.begin("endless.unframed", endless(HEAD + b"\r\n", BLOCK), timeout="1s")
            self.check_failed(self.begin("endless.chunks", endless(CHUNKED, chunk(BLOCK)),
                                         timeout="1s"), "timeout")
            self.check_failed(unframed, "timeout")
            # These reach a limit long before their timeout of ten minutes.
            for name, respond in {"head": endless(HEAD, line),
                                  "line": endless(HEAD + b"X-Filler: ", BLOCK),
                                  "interim": endless(b"", b"HTTP/1.1 102 Wait\r\n\r\n" * 100),
                                  "trailers": endless(CHUNKED + b"0\r\n", line)}.items():
                self.check_failed(self.begin(f"endless.{name}", respond), ".")

    def test_endless_response_holds_up_no_other_queue(self):
        begun, ends = threading.Event(), threading.Event()
        self.addCleanup(ends.set)

        def respond(connection):
            connection.sendall(CHUNKED)
            while not ends.is_set():
                connection.sendall(chunk(b"x" * 1000) * 1000)
                begun.set()
            connection.sendall(chunk(b""))
        jobs = self.begin("flood", respond)
        self.assertTrue(begun.wait(PATIENCE_S))
        self.node.subscribe("beside", Receiver(self).url())
        self.check_done({"beside": self.node.enqueue("beside")})
        ends.set()
        self.check_done(jobs)


class Addresses(SharedNode):
    def bind_localhost(self):
        """Returns sockets for 127.0.0.1 and ::1 with the same port. They do not listen yet."""
        try:
            socket.create_server(("::1", 0), family=socket.AF_INET6).close()
        except OSError:
            self.skipTest("this machine has no IPv6 on loopback")

        def bind():
            four, six = (self.enterContext(socket.socket(family))
                         for family in (socket.AF_INET, socket.AF_INET6))
            four.bind((HOST, 0))
            six.bind(("::1", four.getsockname()[1]))
            return four, six
        return wait_until(bind, ignore=OSError)

    def silence(self, listener):
        """Fills the backlog, so that further connections get no response."""
        listener.listen(0)
        self.enterContext(socket.create_connection(listener.getsockname()[:2]))
        wait_until(lambda: select.select([listener], [], [], 0)[0])

    def test_dead_address_does_not_use_up_the_timeout(self):
        for order in (1, -1):
            dead, alive = self.bind_localhost()[::order]
            self.silence(dead)
            alive.listen()
            response = b"HTTP/1.1 204 No Content\r\n\r\n"
            with RawReceiver(lambda to, text=response: to.sendall(text), alive) as receiver:
                queue = f"dead{order}"
                self.node.subscribe(queue, f"http://localhost:{receiver.port}/", timeout="3600s")
                self.check_done({queue: self.node.enqueue(queue)})
                self.assertEqual(len(receiver.requests), 1)
            # libcurl closes the loser's socket without notice, and these sockets reuse its number.
            queue = f"after{order}"
            self.node.subscribe(queue, *(Receiver(self).url() for _ in range(6)))
            self.check_done({queue: self.node.enqueue(queue)})

    def test_failure_names_each_address(self):
        port = self.bind_localhost()[0].getsockname()[1]
        self.node.subscribe("closed", f"http://localhost:{port}/")
        [message] = self.node.outcomes("closed")
        for address in (HOST, "[::1]"):
            self.assertIn(f"{address}:{port}: Connection refused", message)


if __name__ == "__main__":
    unittest.main()
