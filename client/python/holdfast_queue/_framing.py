"""The HTTP/2 frames of a client's connection that has one stream (RFC 9113). It does no I/O.

It decodes no headers, so it does not know why a stream has ended.
"""

from __future__ import annotations

import struct
from collections.abc import Iterable

_PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
_HEAD = struct.Struct(">IBI")  # three bytes of length and one of type; the flags; the stream
_SETTING = struct.Struct(">HI")
_DATA, _HEADERS, _RESET, _SETTINGS, _PING, _GOAWAY, _WINDOW_UPDATE = 0, 1, 3, 4, 6, 7, 8
_END_STREAM, _ACK, _END_HEADERS, _PADDED = 1, 1, 4, 8
_INITIAL_WINDOW_SIZE = 4
_STREAM = 1
_FRAME_BYTES_MAX = 16 << 10
_DEFAULT_WINDOW = 65_535
_RECEIVE_WINDOW = 1 << 30  # for the whole life of the stream


def _frame(kind: int, flags: int, stream: int, payload: bytes) -> bytes:
    return _HEAD.pack(len(payload) << 8 | kind, flags, stream) + payload


def _literal(text: str) -> bytes:
    """A string of HPACK without Huffman coding (RFC 7541, sections 5.1 and 5.2)."""
    data = text.encode()
    length, rest = [min(len(data), 127)], len(data) - 127
    while rest >= 128:
        length.append(rest & 127 | 128)
        rest >>= 7
    if rest >= 0:
        length.append(rest)
    return bytes(length) + data


class Framing:
    """Not thread-safe.

    due: the bytes to write to the connection. data: what the stream has received. The owner takes
    from both. has_ended: the server has ended the stream or the connection, or sent a bad frame.
    """

    def __init__(self, headers: Iterable[tuple[str, str]]) -> None:
        # 0x10 marks a field that no proxy may put into its table.
        block = b"".join(b"\x10" + _literal(name) + _literal(value) for name, value in headers)
        self.due = (
            _PREFACE
            + _frame(_SETTINGS, 0, 0, _SETTING.pack(_INITIAL_WINDOW_SIZE, _RECEIVE_WINDOW))
            + _frame(_WINDOW_UPDATE, 0, 0, _RECEIVE_WINDOW.to_bytes(4, "big"))
            + _frame(_HEADERS, _END_HEADERS, _STREAM, block)
        )
        self.data = b""
        self.has_ended = False
        self._partial = b""  # the start of a frame
        self._sent = 0
        self._connection_limit = _DEFAULT_WINDOW  # of _sent
        self._initial_window = _DEFAULT_WINDOW
        self._stream_credit = 0

    def send(self, data: bytes) -> bool:
        """Adds at most 16 KiB to `due`. False: the server's windows have no room for them."""
        sent = self._sent + len(data)
        if sent > self._connection_limit or sent > self._initial_window + self._stream_credit:
            return False
        self._sent = sent
        self.due += _frame(_DATA, 0, _STREAM, data)
        return True

    def receive(self, received: bytes) -> None:
        """Takes the next bytes from the connection. No bytes mean that it is closed."""
        self.has_ended |= not received
        received, at = self._partial + received, 0
        while (start := at + _HEAD.size) <= len(received) and not self.has_ended:
            word, flags, stream = _HEAD.unpack_from(received, at)
            length = word >> 8
            self.has_ended = length > _FRAME_BYTES_MAX
            if start + length > len(received) or self.has_ended:
                break
            at = start + length
            self._handle(word & 255, flags, stream, received[start:at])
        self._partial = received[at:]

    def _handle(self, kind: int, flags: int, stream: int, payload: bytes) -> None:
        if kind == _DATA:
            if flags & _PADDED and payload:
                payload = payload[1 : max(len(payload) - payload[0], 0)]
            self.data += payload
            self.has_ended = bool(flags & _END_STREAM)
        elif kind == _WINDOW_UPDATE:
            increment = int.from_bytes(payload, "big") & 0x7FFF_FFFF
            if stream == 0:
                self._connection_limit += increment
            else:
                self._stream_credit += increment
        elif kind == _SETTINGS and not flags & _ACK:
            if len(payload) % _SETTING.size:
                self.has_ended = True
                return
            settings = dict(_SETTING.iter_unpack(payload))
            self._initial_window = settings.get(_INITIAL_WINDOW_SIZE, self._initial_window)
            self.due += _frame(_SETTINGS, _ACK, 0, b"")
        elif kind == _PING and not flags & _ACK:
            self.due += _frame(_PING, _ACK, 0, payload)
        elif kind in (_RESET, _GOAWAY) or (kind == _HEADERS and flags & _END_STREAM):
            self.has_ended = True
