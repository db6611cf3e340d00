"""Single flipped bits in a backup: each must be detected, with its file and place."""

import random
import re

from tests.backup.lab import Lab, add_samples, require


def run_flips(lab: Lab, flips: int, seed: int) -> str:
    draw = random.Random(seed)
    server = lab.start("source", "--shards", "3").wait_ready()
    for queue in "abcde":
        add_samples(server, queue)
    server.enqueue("a", *({"body": draw.randbytes(600)} for _ in range(1000)))
    lab.back_up(server, "backup")
    server.kill()
    files = sorted((lab.folder / "backup").iterdir())
    stream = lab.folder / "stream"
    stream.write_bytes(b"".join(file.read_bytes() for file in files))
    error = ""
    for number in range(flips):
        # By file and not by byte, or the header and the trailer would hardly ever be hit.
        file = draw.choice([*files, stream])
        intact = file.read_bytes()
        damaged = bytearray(intact)
        offset = draw.randrange(len(intact))
        damaged[offset] ^= 1 << draw.randrange(8)
        file.write_bytes(damaged)
        command = ["restore", "--data-dir", "new"] if number % 10 == 0 else ["verify"]
        _, error = lab.run("backup", *command, "stream" if file == stream else "backup", code=1)
        place = re.search(re.escape(file.name) + r" is damaged in bytes (\d+) to (\d+)", error)
        require(place and int(place[1]) <= offset <= int(place[2]), f"{file} at {offset}: {error}")
        file.write_bytes(intact)
    for name in ("backup", "stream"):
        lab.run("backup", "verify", name)
    return f"all {flips} flips were detected, with the right file and place. The last:\n{error}"
