"""The program for the release's Python library. ../old_clients.py describes its commands."""

import os
import sys

from holdfast_queue import Client, HoldfastError, Job, Worker


def say(*words: object) -> None:
    print(*words, flush=True)


def handle(job: Job) -> None:
    say("started")
    if job.data == "fail":
        raise ValueError("failed on purpose")
    while not os.path.exists(job.data):
        if job.cancelled.wait(0.01):
            return say("gave up")
    return say("finished")


command, queue, *words = sys.argv[1:]
with Client.from_environment() as hf:
    if command == "share":
        futures = [hf.submit(queue, word, **({"group": word[0]} if word[0] != "_" else {}))
                   for word in words]
        for word, future in zip(words, futures, strict=True):
            say(word, getattr(future.exception(), "reason", "added"))
    elif command == "bulk":
        try:
            results = hf.enqueue_many(queue, words)
        except HoldfastError as error:
            results = error.results
        for word, result in zip(words, results, strict=True):
            say(word, getattr(result, "reason", "added"))
    elif command == "kick":
        try:
            say(hf.kick(queue, 100))
        except HoldfastError as error:
            say(error.reason)
    else:
        worker = Worker(hf, max_attempts=2, backoff="10ms", stop_timeout="100ms")
        worker.job(queue)(handle)
        worker.run()
