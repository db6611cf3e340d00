"""Counts the writes of idle workers, pings 200 workers, kills them, and looks for what is left.

    fleet.py HOLDFAST

The 20 idle workers are real. The other 180 are threads with Celery's own mailbox and heartbeat,
ten in each process. A listener for events runs during the ping, as Flower would.
"""

import contextlib
import os
import signal
import socket
import sys
import threading
import time

from case import Shop

from tests.harness.node import Node
from tests.harness.process import Process
from tests.harness.wait import wait_until

REAL, STAND_INS, IN_A_PROCESS = 20, 180, 10
IDLE_S, LEFT_S = 60, 600


def stand_in(app, name):
    with app.connection() as connection, app.events.Dispatcher(connection, name) as events:
        handlers = {"ping": lambda state: {"ok": "pong"}, "heartbeat": lambda state: None}
        node = app.control.mailbox(connection).Node(name, handlers=handlers,
                                                    channel=connection.channel())
        node.listen()
        print("listening", flush=True)
        while True:
            events.send("worker-heartbeat", freq=2.0)
            with contextlib.suppress(socket.timeout):
                connection.drain_events(timeout=2)


def listen(app, heard, stop):
    with app.connection() as connection:
        receiver = app.events.Receiver(connection, {"*": lambda one: heard.add(one["hostname"])})
        receiver.on_iteration = lambda: setattr(receiver, "should_stop", stop.is_set())
        receiver.capture()


def writes_in(node, seconds):
    def count():
        (member,) = node.ask("cluster", "status")["members"]
        return sum(replica["last_index"] for replica in member["status"]["replicas"])

    before = count()
    time.sleep(seconds)
    return count() - before


def remains(shop):
    """Every job and record of the application, as its queue, state and body."""
    return [(queue.name.removeprefix(f"{shop.namespace}."), state, job.body)
            for queue in shop.hf.list_queues(shop.namespace)
            if queue.name != shop.queue("celery.bindings")  # They belong to the queues.
            for state in ("ready", "delayed", "reserved", "buried", "finished")
            for job in shop.hf.list_jobs(queue.name, state)]


def start_stand_ins(shop):
    command = [sys.executable, "-B", __file__, "--stand-ins"]
    for _ in range(STAND_INS // IN_A_PROCESS):
        process = shop.enter_context(Process(command, env=shop.env, start_new_session=True))
        process.wait_until(lambda p=process: p.log_tail().count("listening") == IN_A_PROCESS)
        yield process


def main(holdfast):
    with Node(holdfast) as node, Shop(node.address) as shop:
        fleet = [shop.worker("-P", "solo", "-E") for _ in range(REAL)]
        time.sleep(5)
        print(f"{REAL} idle workers: {writes_in(node, IDLE_S)} writes in {IDLE_S} s", flush=True)
        heard, stop = set(), threading.Event()
        listener = threading.Thread(target=listen, args=(shop.app, heard, stop), daemon=True)
        listener.start()
        wait_until(lambda: len(heard) == REAL)
        print(f"with a listener: {writes_in(node, IDLE_S)} writes in {IDLE_S} s", flush=True)
        fleet += start_stand_ins(shop)
        began = time.monotonic()
        replies = shop.app.control.ping(timeout=10, limit=REAL + STAND_INS)
        names = {name for reply in replies for name in reply}
        print(f"{len(names)} workers responded to one ping in {time.monotonic() - began:.1f} s")
        assert len(names) == REAL + STAND_INS
        wait_until(lambda: heard == names)
        for process in fleet:
            os.killpg(process.pid, signal.SIGKILL)
        stop.set()
        listener.join()
        killed = time.monotonic()
        wait_until(lambda: all(one[1:] == ("delayed", b"") for one in remains(shop)),
                   "nothing but the logs' empty ends", timeout_s=LEFT_S, pause_s=10)
        print(f"after {time.monotonic() - killed:.0f} s, only these empty jobs are left:",
              [one[0] for one in remains(shop)])
        assert len(remains(shop)) <= 4 and not node.ask("problems")


if __name__ == "__main__":
    if sys.argv[1] == "--stand-ins":
        from shop import app

        for number in range(IN_A_PROCESS):
            threading.Thread(target=stand_in, args=(app, f"{number}@{os.getpid()}")).start()
    else:
        main(sys.argv[1])
