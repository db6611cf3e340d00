"""Delays each fsync and fdatasync of this process and of its future children.

A seccomp filter stops the calling thread, and notifies a supervisor. After the delay, the
supervisor lets the real call run. Unlike a preloaded library, this reaches static programs too.
Concurrent calls wait at the same time, as they do on a network disk. It needs Linux 5.19.
"""

import collections
import contextlib
import ctypes
import fcntl
import os
import platform
import select
import signal
import struct
import time
import traceback

from tests.harness.wait import Failed

# By machine: its AUDIT_ARCH, and the numbers of seccomp, fsync and fdatasync.
_CALLS = {"x86_64": (0xC000003E, 317, 74, 75), "aarch64": (0xC00000B7, 277, 82, 83)}
_LOAD, _JUMP_IF_EQUAL, _RETURN = 0x20, 0x15, 0x06
_ALLOW, _NOTIFY = 0x7FFF0000, 0x7FC00000
_SET_MODE_FILTER = 1
# SPEC_ALLOW keeps the CPU at full speed. WAIT_KILLABLE_RECV keeps signals from restarting a delay.
_SPEC_ALLOW, _NEW_LISTENER, _WAIT_KILLABLE_RECV = 4, 8, 32
_RECEIVE, _SEND, _NOTIFICATION_BYTES, _CONTINUE = 0xC0502100, 0xC0182101, 80, 1
_PR_SET_PDEATHSIG, _PR_SET_TIMERSLACK, _PR_SET_NO_NEW_PRIVS = 1, 29, 38
_LIBC = ctypes.CDLL(None, use_errno=True)


def die_with_parent() -> None:
    _LIBC.prctl(_PR_SET_PDEATHSIG, signal.SIGKILL)


def _install_filter() -> int:
    """Returns the descriptor that receives the notifications."""
    if platform.machine() not in _CALLS:
        raise Failed(f"--sync-delay does not know the system calls of {platform.machine()}")
    architecture, seccomp, fsync, fdatasync = _CALLS[platform.machine()]
    # A jump names how many instructions to skip if equal, and if not.
    steps = [(_LOAD, 0, 0, 4), (_JUMP_IF_EQUAL, 0, 3, architecture),
             (_LOAD, 0, 0, 0), (_JUMP_IF_EQUAL, 2, 0, fsync), (_JUMP_IF_EQUAL, 1, 0, fdatasync),
             (_RETURN, 0, 0, _ALLOW), (_RETURN, 0, 0, _NOTIFY)]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
    _LIBC.prctl(_PR_SET_NO_NEW_PRIVS, *map(ctypes.c_ulong, (1, 0, 0, 0)))
    listener: int = _LIBC.syscall(seccomp, _SET_MODE_FILTER,
                                  _SPEC_ALLOW | _NEW_LISTENER | _WAIT_KILLABLE_RECV,
                                  struct.pack("HP", len(steps), ctypes.addressof(code)))
    if listener < 0:
        raise Failed("could not install the seccomp filter of --sync-delay, which needs Linux "
                     f"5.19: {os.strerror(ctypes.get_errno())}")
    return listener


def _supervise(listener: int, delay_s: float) -> None:
    # A real disk does not wait for a core. Only root may have this priority.
    with contextlib.suppress(PermissionError):
        os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))
    _LIBC.prctl(_PR_SET_TIMERSLACK, ctypes.c_ulong(1))
    waiting: collections.deque[tuple[float, bytes]] = collections.deque()  # by end of the delay
    while True:
        timeout_s = max(0, waiting[0][0] - time.monotonic()) if waiting else None
        try:
            if select.select([listener], [], [], timeout_s)[0]:
                call = fcntl.ioctl(listener, _RECEIVE, bytes(_NOTIFICATION_BYTES))
                waiting.append((time.monotonic() + delay_s, call[:8]))
            while waiting and waiting[0][0] <= time.monotonic():
                response = waiting.popleft()[1] + struct.pack("qiI", 0, 0, _CONTINUE)
                fcntl.ioctl(listener, _SEND, response)
        except FileNotFoundError:
            pass  # The caller was killed or interrupted.


def start(delay_s: float) -> int:
    """Returns the pid of the supervisor, which ends with this process. Requires a single thread."""
    listener = _install_filter()
    if (pid := os.fork()) == 0:
        try:
            die_with_parent()
            os.setsid()  # It must outlive the servers after Ctrl-C.
            _supervise(listener, delay_s)
        except Exception:
            traceback.print_exc()
        finally:
            os._exit(1)
    os.close(listener)  # If the supervisor dies, syncs then fail instead of hanging.
    return pid
