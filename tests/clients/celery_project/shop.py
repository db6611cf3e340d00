"""The application under test. Each run of a task adds a line to the file that SHOP_RUNS names."""

import ctypes
import json
import os
import signal
import time

from celery import Celery
from celery.exceptions import Reject
from kombu import Exchange, Queue
from kombu.common import Broadcast

FEEDS = Exchange("feeds", "topic")
COPIES = Exchange("copies", "fanout")
ORDERS = Exchange("orders")


def note(name, **facts):
    facts.update(pid=os.getpid(), worker=os.environ.get("SHOP_WORKER"))
    line = json.dumps({"name": name, "time": time.time(), **facts})
    descriptor = os.open(os.environ["SHOP_RUNS"], os.O_WRONLY | os.O_APPEND | os.O_CREAT)
    os.write(descriptor, f"{line}\n".encode())
    os.close(descriptor)


def create(settings):
    """Only the workers know the bindings, as when a producer has its own configuration."""
    app = Celery("shop", set_as_current=False)
    app.conf.update(broker_transport="holdfast_queue.celery:Transport", task_acks_late=True,
                    task_reject_on_worker_lost=True, broker_connection_retry_on_startup=True,
                    accept_content=["json", "pickle"], result_accept_content=["json", "pickle"])
    app.conf.update(settings)

    @app.task(name="run", bind=True, shared=False)
    def run(self, name, seconds=0, busy=0):
        note(name, redelivered=self.request.delivery_info["redelivered"])
        time.sleep(seconds)
        end = time.monotonic() + busy
        while time.monotonic() < end:
            pass
        return name

    @app.task(name="echo", shared=False)
    def echo(value):
        return value

    @app.task(name="add", shared=False)
    def add(*numbers):
        return sum(sum(one) if isinstance(one, list) else one for one in numbers)

    @app.task(name="flaky", bind=True, max_retries=5, shared=False)
    def flaky(self, name, failures, countdown=0):
        note(name, id=self.request.id)
        if self.request.retries < failures:
            raise self.retry(countdown=countdown)
        return self.request.retries

    @app.task(name="hold", shared=False)
    def hold(name):
        note(name)
        while not os.path.exists(os.environ["SHOP_RUNS"] + ".go"):
            time.sleep(0.02)

    @app.task(name="block", shared=False)
    def block(name, seconds):
        note(name)
        ctypes.PyDLL(None).sleep(seconds)  # No other thread runs.

    @app.task(name="kill", shared=False)
    def kill(name, victim):
        note(name)
        if victim == "memory":
            raise MemoryError
        if victim == "group":
            os.killpg(0, signal.SIGKILL)
        os.kill(os.getpid(), signal.SIGKILL)

    @app.task(name="reject", shared=False)
    def reject():
        raise Reject("not for us", requeue=False)

    @app.task(name="pass_on", shared=False)
    def pass_on(name, hops):
        note(f"{name} {hops}")
        if hops:
            pass_on.delay(name, hops - 1)

    @app.task(name="use_grpc", shared=False)
    def use_grpc(address):
        import grpc  # noqa: PLC0415

        with grpc.insecure_channel(address, options=[("grpc.enable_http_proxy", 0)]) as channel:
            channel.unary_unary("/holdfast.v1.Holdfast/ListQueues")(b"", timeout=30)
        return os.getpid()

    return app


if "SHOP_SETTINGS" in os.environ:
    app = create(json.loads(os.environ["SHOP_SETTINGS"]))
    if os.environ.get("SHOP_BINDINGS"):
        app.conf.task_queues = [
            Queue("celery"), Queue("news", FEEDS, "feed.*.news"),
            Queue("all feeds", FEEDS, "feed.#"), Queue("left", COPIES), Queue("right", COPIES),
            Broadcast("everyone"), Queue("orders", ORDERS, "orders"),
            Queue("audit", ORDERS, "orders")]
    app.set_default()
