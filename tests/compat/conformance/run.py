"""Holds every conversation of a folder with a fresh server each.

    run.py FOLDER beanstalkd                 Debian's beanstalkd
    run.py FOLDER holdfast PATH [FLAG...]    `holdfast serve` at PATH, with further flags
    run.py FOLDER cluster PATH [FLAG...]     three nodes of it, spoken to by turns
    run.py FOLDER dropin PATH [FLAG...]      `holdfast beanstalkd` at PATH; {folder} in a flag is
                                             an empty folder of its own

Prints each conversation's name and result; exit status 0 if all were held.
"""

import concurrent.futures
import contextlib
import functools
import pathlib
import signal
import socket
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3]))
from tests.compat.conformance import conversation  # noqa: E402
from tests.harness import ports  # noqa: E402
from tests.harness.cluster import Cluster  # noqa: E402
from tests.harness.process import Process, temporary_folder  # noqa: E402
from tests.harness.wait import PATIENCE_S  # noqa: E402

BODY_BYTES_MAX = 65535
# Most of a conversation's time goes to elections and timeouts.
PARALLEL = 3
# With it, the queues of a new cluster follow beanstalkd's rules.
NO_RETRY_POLICY = ("queue", "defaults", "--max-attempts", "unlimited", "--backoff-min", "0")


@contextlib.contextmanager
def beanstalkd(program, flags, folder):
    """Runs a program that takes beanstalkd's flags. The process has the pair `address`."""
    port = ports.reserve_port()
    command = [*program, "-l", ports.HOST, "-p", port, "-z", BODY_BYTES_MAX,
               *(flag.replace("{folder}", folder) for flag in flags)]
    with Process(command, folder=folder) as server:
        server.wait_until(lambda: ports.accepts(f"{ports.HOST}:{port}"))
        server.address = (ports.HOST, port)
        yield server


def has_leader(address):
    with socket.create_connection(address, timeout=PATIENCE_S) as client:
        client.sendall(b"kick-job 1\r\n")  # which no statistic counts
        return client.recv(100) == b"NOT_FOUND\r\n"


@contextlib.contextmanager
def serve(kind, arguments, turn):
    """Yields a fresh server's process and the address of its beanstalkd port."""
    if kind in ("beanstalkd", "dropin"):
        program = [arguments[0], "beanstalkd"] if kind == "dropin" else ["/usr/bin/beanstalkd"]
        with temporary_folder() as folder, beanstalkd(program, arguments[1:], folder) as server:
            yield server, server.address
        return
    size = 3 if kind == "cluster" else 1
    with Cluster(arguments[0], size, *arguments[1:], listen_beanstalk=ports.ANY_PORT,
                 max_body_bytes=BODY_BYTES_MAX) as cluster:
        node = cluster[turn % size]
        address = ports.split_address(node.ports()["beanstalk"])
        node.wait_until(lambda: has_leader(address))
        # A new cluster refuses this until it has its feature level.
        node.wait_until(lambda: node.cli(*NO_RETRY_POLICY, codes=range(256)).returncode == 0)
        yield node, address


def main(folder, kind, *rest):
    if kind == "beanstalkd":
        version = subprocess.run(["/usr/bin/beanstalkd", "-v"], capture_output=True, text=True,
                                 check=True).stdout.split()[-1]
        tags = ("beanstalkd", ".".join(version.split(".")[:2]))
    else:
        tags = ("holdfast", "1.13", "cluster" if kind == "cluster" else "alone")
    files = sorted(pathlib.Path(folder).glob("*.txt"))

    def fails(file):
        with serve(kind, rest, files.index(file)) as (server, address):
            try:
                drain = functools.partial(server.signal, signal.SIGUSR1)
                steps = conversation.parse(file.read_text(), tags)
                conversation.Conversation(address, drain).hold(steps)
            except (conversation.Mismatch, ValueError) as error:
                print(f"FAILED  {file.name}: {error}", flush=True)
                return True
        print(f"held    {file.name}", flush=True)
        return False

    with concurrent.futures.ThreadPoolExecutor(PARALLEL) as pool:
        failed = sum(pool.map(fails, files))
    print(f"{len(files) - failed} of {len(files)} conversations held with {' '.join(tags)}")
    return 0 if files and not failed else 1


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
