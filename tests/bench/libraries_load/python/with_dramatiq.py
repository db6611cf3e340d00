"""Dramatiq's producer, and the module that its worker imports."""

import os

import dramatiq
import load
from dramatiq.brokers.redis import RedisBroker

broker = RedisBroker(url=f"redis://{os.environ['ADDRESS']}")
dramatiq.set_broker(broker)
actors = {queue: dramatiq.actor(load.ran, actor_name=queue, queue_name=queue)
          for queue in ("wide", "narrow", "ahead")}

if __name__ == "__main__":
    load.produce(
        load.on_threads(lambda queue, data: actors[queue].send(data)),
        lambda queue, jobs: dramatiq.group(actors[queue].message(data) for data in jobs).run(),
        lambda queue: broker.client.hlen(f"dramatiq:{queue}.msgs"))
