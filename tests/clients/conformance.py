"""The conformance suite of the client libraries: the same jobs and the same trouble for each.

    conformance.py HOLDFAST [--jobs N] [--short] [LANGUAGE...]

Starts three nodes and, for each language, the two roles of its program; README.md describes them.
Nodes are killed, silenced and restarted in turn while jobs are added and done. No job may be lost,
and none may run twice unless a lease has ended.
"""

import argparse
import concurrent.futures
import contextlib
import itertools
import os
import pathlib
import sys
import tempfile
import threading
import time

from tests.clients.cluster import Cluster
from tests.clients.programs import Program
from tests.clients.verdicts import judge, table

COMMANDS = {
    "python": [sys.executable, "client/python/tests/conformance.py"],
    "node": ["node", "client/node/test/conformance.mjs"],
}
QUEUE_OPTIONS = ("--default-lease", "2s", "--max-attempts", "8", "--backoff-min", "100ms",
                 "--backoff-max", "1s")
TROUBLE_S, TROUBLE_SHORT_S = 90, 6
END_S = 120
EXIT_S = 40


def make_jobs(count):
    """Mostly quick ones. One in 20 fails once, one in 100 outlasts its lease, one always fails."""
    def kind(n):
        if n == count // 3:
            return "poison"
        return "slow" if n % 100 == 50 else "fail_once" if n % 20 == 7 else "ok"
    return [{"n": n, "kind": kind(n), "ms": 5} for n in range(count)]


def pause(seconds):
    threading.Event().wait(seconds)


def make_trouble(cluster, short):
    """Takes the nodes in turn. The jobs are added meanwhile, by another thread."""
    def kill(node):
        cluster.kill(node)
        pause(3)
        cluster.start(node)

    def silence(node):
        cluster.silence(node)
        pause(16)  # clients must have noticed after 15 s, even with nothing on its way
        cluster.wake(node)

    def restart(node):
        cluster.stop(node)
        cluster.start(node)

    steps = [(kill, 0)] if short else itertools.product((kill, silence, restart), range(3))
    for step, node in steps:
        at = time.strftime("%H:%M:%S")
        print(f"{at} {step.__name__} {cluster.endpoints.split(',')[node]}", file=sys.stderr)
        step(node)
        cluster.await_serving(node)  # a majority must always be there
        pause(1)


def add_jobs(producer, jobs, trouble, short):
    """Spreads the jobs over the time that the trouble takes."""
    for job in jobs:
        if trouble.is_alive():
            pause((TROUBLE_SHORT_S if short else TROUBLE_S) / len(jobs))
        producer.write(job)
    producer.end_of_input()


def await_end(cluster, queue, worker, deadline):
    """Returns the queue's counts once nothing but the poison is left, or nobody works any more."""
    while True:
        counts = cluster.ask("queue", "get", queue)["counts"]
        if not (counts["ready"] or counts["delayed"] or counts["reserved"]):
            return counts
        if time.monotonic() > deadline or not worker.running():
            return counts
        pause(0.2)


def run(language, command, cluster, jobs, short, logs, trouble, started):
    """`started` is a barrier for all languages, which starts the thread `trouble`."""
    queue = f"conformance-{language}"
    cluster.ask("queue", "set", queue, *QUEUE_OPTIONS)
    begin = time.monotonic()
    with contextlib.ExitStack() as stack:
        log = stack.enter_context(pathlib.Path(logs, language + ".log").open("w"))
        worker = Program(command, "work", cluster.endpoints, queue, log)
        stack.callback(worker.kill)
        producer = Program(command, "enqueue", cluster.endpoints, queue, log)
        stack.callback(producer.kill)
        # The trouble must not be over before a slow runtime has started.
        producer.write(jobs[0])
        while not worker.events and worker.running() and time.monotonic() < begin + END_S:
            pause(0.05)
        started.wait(END_S)
        add_jobs(producer, jobs[1:], trouble, short)
        exits = [producer.end(END_S)]
        trouble.join(END_S)
        counts = await_end(cluster, queue, worker, time.monotonic() + END_S)
        worker.ask_to_stop()
        exits.append(worker.end(EXIT_S))
    result = judge(language, jobs, producer.events, worker.events, counts)
    result.bad_exits = sum(code != 0 for code in exits)
    result.seconds = time.monotonic() - begin
    if not result.passed:
        print(f"{result}\nexit codes: {exits}\nqueue: {counts}")
        print(pathlib.Path(log.name).read_text(encoding="utf-8")[-6000:])
    return result


def run_fake(language, command, jobs):
    """The same jobs and the same judge, in one process with a FakeHoldfast."""
    program = Program(command, "fake", "none", "conformance", None)
    for job in jobs:
        program.write(job)
    program.end_of_input()
    if program.end(END_S) != 0:
        raise SystemExit(f"the fake of {language} failed")
    *events, counts = program.events
    added = [event for event in events if event["event"] == "added"]
    worked = [event for event in events if event["event"] != "added"]
    return judge(f"{language} (fake)", jobs, added, worked, counts)


def check(holdfast, programs, short, count=None, logs=None):
    """Runs all languages' commands on one cluster and prints the table. Exits if one fails."""
    jobs = make_jobs(count or (300 if short else 3000))
    with tempfile.TemporaryDirectory(prefix="holdfast-clients-log-",
                                     dir=os.environ.get("TEST_TMPDIR")) as folder:
        with (Cluster(holdfast) as cluster,
              concurrent.futures.ThreadPoolExecutor(len(programs)) as pool):
            trouble = threading.Thread(target=make_trouble, args=(cluster, short), daemon=True)
            started = threading.Barrier(len(programs), trouble.start)
            runs = [pool.submit(run, language, command, cluster, jobs, short, logs or folder,
                                trouble, started) for language, command in programs.items()]
            results = [one.result() for one in runs]
    results += [run_fake(language, command, jobs)
                for language, command in programs.items() if language in COMMANDS]
    print(table(results))
    if not all(result.passed for result in results):
        sys.exit(1)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("holdfast", help="the server's program")
    parser.add_argument("language", nargs="*", help=", ".join(COMMANDS))
    parser.add_argument("--short", action="store_true", help="one kill, 300 jobs")
    parser.add_argument("--jobs", type=int)
    parser.add_argument("--logs", help="a folder for what the programs write to standard error")
    options = parser.parse_intermixed_args()
    programs = {language: COMMANDS[language] for language in options.language or COMMANDS}
    check(options.holdfast, programs, options.short, options.jobs, options.logs)


if __name__ == "__main__":
    main()
