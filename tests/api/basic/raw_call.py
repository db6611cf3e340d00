"""A Reserve call whose worker can freeze or die, which no gRPC library imitates."""

from typing import Any

import h2.connection
import h2.events

from tests.api.basic.basic_node import SERVICE, BasicNode, message_type


class RawCall:
    """Has its own connection, and responds to pings only during read(). Close `socket` to die."""

    def __init__(self, node: BasicNode, timeout: str = "", **fields: Any) -> None:
        """`timeout` is the header grpc-timeout, such as "6S"."""
        self.pings = 0
        self._bytes = b""
        self._has_ended = False
        self._frames = h2.connection.H2Connection()
        self._frames.initiate_connection()
        self._frames.send_headers(1, [
            (":method", "POST"), (":scheme", "http"), (":authority", "node"),
            (":path", f"/{SERVICE}/Reserve"), ("content-type", "application/grpc"),
            *([("grpc-timeout", timeout)] if timeout else [])])
        request = message_type("ReserveRequest")(**{"queues": ["q"], **fields}).SerializeToString()
        self._frames.send_data(1, len(request).to_bytes(5, "big") + request, end_stream=True)
        self.socket = node.send(self._frames.data_to_send(), "grpc")

    def read(self) -> Any:
        """Returns the next response, or None at the end of the call."""
        while len(self._bytes) < (end := 5 + int.from_bytes(self._bytes[1:5], "big")):
            if self._has_ended:
                return None
            self.receive()
        response, self._bytes = self._bytes[5:end], self._bytes[end:]
        return message_type("ReserveResponse").FromString(response)

    def take(self) -> Any:
        """Returns the job of the next response that has one."""
        while not (jobs := self.read().jobs):
            pass
        (job,) = jobs
        return job

    def receive(self) -> None:
        data = self.socket.recv(1 << 16)
        if not data:
            raise ConnectionError("the node has closed the connection")
        for event in self._frames.receive_data(data):
            self.pings += isinstance(event, h2.events.PingReceived)
            self._has_ended |= isinstance(event, h2.events.StreamEnded)
            if isinstance(event, h2.events.DataReceived):
                self._bytes += event.data
        self.socket.sendall(self._frames.data_to_send())
