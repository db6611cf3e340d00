"""Runs the whole conformance suite on one library's program. CONTRACT.md describes the program."""

import argparse
import concurrent.futures
import time
from collections.abc import Mapping, Sequence

from tests.clients import (
    abilities,
    addresses,
    call_warnings,
    conformance,
    direct,
    endings,
    features,
    handler_endings,
    late_work,
    outages,
    request_ids,
    service_stop,
    stage,
    values,
)

# The first three mostly wait, so they start first.
PARTS = ("outages", "conformance", "addresses", "features", "abilities", "handler_endings",
         "endings", "direct", "request_ids", "warnings", "service_stop", "late_work")
PARTS_AT_ONCE = 3


def _check_part(part: str, holdfast: str, language: str, command: Sequence[str], long: bool,
                failures: Mapping[str, str] | None) -> None:
    def check_features() -> None:
        with stage.running(holdfast, command) as running:
            features.check(running)
            values.check(running)

    move_s = addresses.SLOWER_MOVES_S.get(language, addresses.MOVE_S)
    checks = {
        "features": check_features,
        "abilities": lambda: abilities.check(holdfast, language, command),
        "handler_endings":
            lambda: handler_endings.check(holdfast, handler_endings.Subject(language, command)),
        "endings": lambda: endings.check_library(holdfast, language, command, failures),
        "direct": lambda: direct.check(holdfast, command),
        "request_ids": lambda: request_ids.check(holdfast, command),
        "warnings": lambda: call_warnings.check(holdfast, language, command),
        "service_stop": lambda: service_stop.check(holdfast, command),
        "late_work": lambda: late_work.check(holdfast, language, command),
        "outages": lambda: outages.check(holdfast, command),
        "addresses": lambda: addresses.check(holdfast, command, move_s=move_s),
        "conformance": lambda: conformance.check(holdfast, {language: command}, short=not long),
    }
    begin = time.monotonic()
    checks[part]()
    print(f"{language}: {part} passed in {time.monotonic() - begin:.0f} s", flush=True)


def check(holdfast: str, language: str, command: Sequence[str], long: bool = False,
          failures: Mapping[str, str] | None = None, parts: Sequence[str] = PARTS) -> None:
    """Raises an error or exits if the library fails. Each part has its own nodes.

    long: 3,000 jobs and all kinds of trouble. failures: replaces endings.FAILURES[language].
    """
    # Processes, because a script that one part writes cannot start while another part forks.
    with concurrent.futures.ProcessPoolExecutor(PARTS_AT_ONCE) as pool:
        runs = [pool.submit(_check_part, part, holdfast, language, command, long, failures)
                for part in parts]
    for run in runs:
        run.result()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--long", action="store_true")
    parser.add_argument("--only", choices=PARTS, action="append")
    parser.add_argument("holdfast", help="the server's program")
    parser.add_argument("language", choices=endings.FAILURES)
    parser.add_argument("program", nargs=argparse.REMAINDER)
    options = parser.parse_args()
    check(options.holdfast, options.language, options.program, options.long,
          parts=options.only or PARTS)


if __name__ == "__main__":
    main()
