"""The subscriber of the recorded push queues. Its address is in the recordings, so it is fixed."""

import functools

from tests.harness import receiver

HOST, PORT = "127.81.2.1", 7482
URL = f"http://{HOST}:{PORT}"

receiving = functools.partial(receiver.receiving, HOST, PORT)
