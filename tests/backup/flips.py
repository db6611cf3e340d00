"""Single flipped bits in a backup: each must be detected, with its file and place.

An encrypted backup must also detect those whose checksums were repaired.
"""

import random
import re

from tests.backup.frames import CHECKED_HEAD_BYTES, HEAD_BYTES, Frame, join, repaired, split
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


def run_forgeries(lab: Lab, flips: int, seed: int) -> str:
    """Changes each byte of an encrypted backup's header, and `flips` others, one at a time."""
    draw = random.Random(seed)
    server = lab.start("small", "--shards", "2").wait_ready()
    add_samples(server, "mail")
    key = lab.new_key("forgeries.key")
    frames = split(lab.stream_of(server, *key))
    server.kill()
    lab.run("backup", "verify", "-", *key, stdin=join(frames))
    places = [(number, offset) for number, frame in enumerate(frames)
              for offset in range(len(frame.stored))
              if not CHECKED_HEAD_BYTES <= offset < HEAD_BYTES]
    chosen = {place for place in places if place[0] == 0}
    others = [place for place in places if place[0] > 0]
    chosen |= set(draw.sample(others, min(flips, len(others))))
    for number, frame in enumerate(frames):  # the magic, the counter and the tag
        chosen |= {(number, 0), (number, HEAD_BYTES), (number, len(frame.stored) - 1)}
    for number, offset in sorted(chosen):
        changed = bytearray(frames[number].stored)
        changed[offset] ^= 1 << draw.randrange(8)
        forged = [*frames[:number], Frame(repaired(bytes(changed))), *frames[number + 1:]]
        _, error = lab.run("backup", "verify", "-", *key, stdin=join(forged), code=1)
        # A changed length moves the body's end, which no checksum can follow.
        require("checksum" not in error or 5 <= offset < CHECKED_HEAD_BYTES,
                f"byte {offset} of frame {number} was not repaired: {error}")
    return (f"all {len(chosen)} changes to an encrypted backup were refused despite repaired "
            f"checksums. It has {len(places)} bytes besides those")
