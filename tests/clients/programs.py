"""Runs a language's conformance program and keeps what it prints, with the time of each line."""

import contextlib
import json
import pathlib
import re
import signal
import subprocess
import threading
import time

from tests.harness.wait import wait_until


class Program:
    """One role of a language's program: `COMMAND ROLE ENDPOINTS QUEUE`."""

    def __init__(self, command, role, endpoints, queue, log):
        self.events = []  # with "at", in seconds; read them after end()
        self._process = subprocess.Popen([*command, role, endpoints, queue], stdin=subprocess.PIPE,
                                         stdout=subprocess.PIPE, stderr=log, encoding="utf-8")
        self._was_asked_to_stop = False
        self.pid = self._process.pid
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def _read(self):
        with self._process.stdout as lines:
            for line in lines:
                self.events.append({**json.loads(line), "at": time.monotonic()})

    def write(self, value):
        self._process.stdin.write(json.dumps(value) + "\n")
        self._process.stdin.flush()

    def end_of_input(self):
        self._process.stdin.close()

    def kill(self):
        self._process.kill()

    def running(self):
        return self._process.poll() is None

    def is_over(self):
        """Whether `events` is complete."""
        return not self._reader.is_alive()

    def ask_to_stop(self, times=1):
        self._was_asked_to_stop = True
        self._process.send_signal(signal.SIGTERM)
        for _ in range(times - 1):
            wait_until(self._has_taken_signals, "the delivery of SIGTERM")
            self._process.send_signal(signal.SIGTERM)

    def _has_taken_signals(self):
        """The kernel merges a signal with one of its kind that is still pending."""
        status = pathlib.Path(f"/proc/{self.pid}/status").read_text()
        return re.search(r"ShdPnd:\s+0+\n", status)

    def end(self, timeout):
        """Waits for its end. Returns the exit code, or None if it had to be killed."""
        try:
            code = self._process.wait(timeout)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()
            code = None
        self._reader.join(5)
        with contextlib.suppress(BrokenPipeError):
            self._process.stdin.close()
        # A JVM reports SIGTERM even if its shutdown hooks have run to their end.
        if code == 128 + signal.SIGTERM and self._was_asked_to_stop:
            return 0
        return code
