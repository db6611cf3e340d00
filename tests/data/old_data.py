"""Recordings that need a raise (server/cluster/old_data_raise.h), and how it shows."""

import json
import pathlib
import re
from typing import Any

from tests.data.json_node import clock_at
from tests.harness.node import Node
from tests.harness.process import run

DATA = pathlib.Path("tests/data")
OLDEST_SERVED_LEVEL = 9
ANY_CODE = range(256)


def recorded_level(folder: pathlib.Path) -> int:
    """`folder` is a recording, such as tests/data/level5."""
    return int(folder.name.removeprefix("level"))


def served_level(folder: pathlib.Path) -> int:
    return max(recorded_level(folder), OLDEST_SERVED_LEVEL)


def old_recordings(archive: str) -> list[pathlib.Path]:
    """The recordings that have this archive and need a raise, the oldest first."""
    found = [path.parent for path in DATA.glob(f"level*/{archive}.json")]
    old = [folder for folder in found if recorded_level(folder) < OLDEST_SERVED_LEVEL]
    assert old, f"no old recording has {archive}"
    return sorted(old, key=recorded_level)


def _level_in(file: pathlib.Path) -> int:
    return int(json.loads(file.read_text()).get("feature_level", 1)) if file.exists() else 1


def mark_of(data: pathlib.Path) -> int:
    """The level that a version must support to open this data directory."""
    return _level_in(data / "identity.json")


def table_level_of(data: pathlib.Path) -> int:
    """The level in this data directory's copy of the table of members."""
    return _level_in(data / "members.json")


def restore_member(binary: str, folder: pathlib.Path, known: dict[str, Any],
                   settings: dict[str, Any], *flags: str) -> pathlib.Path:
    """Restores the recorded `folder`/backup for one of member_settings(). Returns its directory."""
    data = folder / f"new{settings['node_id']}"
    run(binary, "backup", "restore", folder / "backup", "--data-dir", data, *flags,
        "--node-id", settings["node_id"], "--initial-cluster", settings["initial_cluster"],
        env=clock_at(known["time"] + 2))
    return data


def with_faults(clock: dict[str, str], library: str, folder: pathlib.Path) -> dict[str, str]:
    """Adds libfaults.so to the environment of clock_at(). Files in `folder` name the faults."""
    folder.mkdir(exist_ok=True)
    return clock | {"LD_PRELOAD": f"{library} {clock['LD_PRELOAD']}",
                    "HOLDFAST_FAULTS": str(folder)}


def wait_until_it_misses(node: Node, *members: int) -> None:
    """Waits until `cluster status` says that the raise waits for exactly these members."""
    names = " and ".join(f"node {member}" for member in members)
    finding = re.compile(rf"feature level {OLDEST_SERVED_LEVEL}\. That waits for {names}\. ")

    def is_named() -> bool:
        status = node.cli("cluster", "status", codes=ANY_CODE)
        text = " ".join((status.stdout + status.stderr).split())
        return status.returncode != 0 and bool(finding.search(text))

    node.wait_until(is_named, f"the status to name {names}")
