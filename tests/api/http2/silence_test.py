"""Clients that fall silent. This takes a minute."""

from hyperframe import frame as frames

from tests.api.http2 import wire as h2
from tests.api.http2.wire import API, WireTest, prefix


class SilenceTest(WireTest):
    def test_silent_connections_and_stalled_messages_end_but_idle_streams_stay(self) -> None:
        silent = self.connect()
        idle = self.wire.open(API + "EnqueueStream")
        stalled = self.wire.open(API + "Enqueue", prefix(100))
        self.wire.until(lambda: self.wire.pings)
        self.wire.send(frames.PingFrame(0, self.wire.pings[0].opaque_data, flags=["ACK"]))
        silent.until(lambda: silent.closed)
        self.assertEqual(len(silent.pings), 1)
        self.assertEqual(self.wire.reply(stalled).status, h2.UNAVAILABLE)
        self.wire.sync()
        self.assertFalse(self.wire.replies[idle].ended)


if __name__ == "__main__":
    h2.main()
