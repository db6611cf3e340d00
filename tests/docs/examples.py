"""Runs the Python examples of a reference page, each on a new node with a test clock.

An example is a `python` block, and the `text` block after it is its exact output. It may use `hf`,
`node`, the library's names, and the helpers that the page describes.

Usage: examples.py PAGE, with the library installed and the server in HOLDFAST_BIN.
"""

import contextlib
import io
import logging
import pathlib
import re
import sys
from collections.abc import Callable
from typing import Any

import holdfast_queue
from holdfast_queue import Bury, Job, RetryPolicy, TemporaryNode, Worker

_EXAMPLE = re.compile(r"(?ms)^```python\n(.*?)^```\n(?:\n```text\n(.*?)^```$)?")


def _ship() -> None:
    print("ship")
    error = OSError("too many requests")
    vars(error)["headers"] = {"Retry-After": "60"}
    raise error


def _book_hotel(job: Job) -> None:
    job.step("search", lambda: print("hotel: search"))
    print("hotel: no rooms")
    raise Bury("no rooms")


def output_of(code: str) -> str:
    with TemporaryNode(test_clock=True) as node:
        hf = node.client()
        hf.update_queue("orders", retry_policy=RetryPolicy(max_attempts=3), keep_finished="30d")

        def drain(handler: Callable[[Job], Any] | None = None, *, advance: bool = False) -> None:
            worker = Worker(hf, concurrency=1)
            worker.job("mail")(lambda job: print("mail:", job.data))
            worker.job("hotels")(_book_hotel)
            if handler is not None:
                worker.job("orders")(handler)
            node.drain(worker, advance=advance)

        def run(handler: Callable[[Job], Any], job_id: int = 0, *, advance: bool = True) -> int:
            job_id = job_id or hf.enqueue("orders", 17)
            drain(handler, advance=advance)
            job = hf.get_job(job_id, with_finished=True)
            print("->", job.outcome or ("suspended" if job.suspended_at else job.state))
            return job_id

        names = {name: getattr(holdfast_queue, name) for name in holdfast_queue.__all__}
        names |= {"hf": hf, "node": node, "run": run, "send_mail": drain, "ship": _ship}
        with contextlib.redirect_stdout(printed := io.StringIO()):
            exec(code, names)
        return printed.getvalue()


def main(page: str) -> int:
    logging.disable()  # Most examples fail on purpose.
    examples = _EXAMPLE.findall(pathlib.Path(page).read_text(encoding="utf-8"))
    assert examples, f"{page} has no examples"
    for code, expected in examples:
        printed = output_of(code)
        assert printed == expected, f"{code}\nExpected:\n{expected}\nPrinted:\n{printed}"
    print(len(examples))
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
