"""A client's side of EnqueueStream and Work, for tests that go step by step."""

import queue
import threading
from collections.abc import Callable, Iterator
from types import TracebackType
from typing import Any, Self

import grpc

from tests.api.contract.contract import CALL_S, WAIT_S


class Stream:
    """An open stream. Takes in what the server says as it comes."""

    def __init__(self, method: Any, *messages: Any) -> None:
        self._to_send: queue.SimpleQueue[Any] = queue.SimpleQueue()
        self.answers: list[Any] = []
        self._changed = threading.Condition()
        self._end: grpc.RpcError | None = None
        self._ended = False
        self.send(*messages)
        self.call = method(self._messages(), timeout=2 * CALL_S)
        threading.Thread(target=self._receive, daemon=True).start()

    def _messages(self) -> Iterator[Any]:
        while (message := self._to_send.get()) is not None:
            yield message

    def _receive(self) -> None:
        try:
            for answer in self.call:
                with self._changed:
                    self.answers.append(answer)
                    self._changed.notify_all()
        except grpc.RpcError as error:
            self._end = error
        with self._changed:
            self._ended = True
            self._changed.notify_all()

    def send(self, *messages: Any) -> None:
        for message in messages:
            self._to_send.put(message)

    def half_close(self) -> None:
        self._to_send.put(None)

    def parts(self, name: str) -> list[Any]:
        """All elements of a repeated field that were received, in order."""
        return [part for answer in list(self.answers) for part in getattr(answer, name)]

    def until(self, condition: Callable[[], Any]) -> Any:
        """Waits until what was received fulfils the condition; returns what that was."""
        with self._changed:
            done = self._changed.wait_for(lambda: condition() or self._ended, WAIT_S)
            result = condition()
            assert done and result, f"ended: {self._ended} {self._end}; received {self.answers}"
            return result

    def until_parts(self, name: str, count: int) -> list[Any]:
        """Waits for so many elements of a repeated field; returns all."""
        return list(self.until(lambda: len(self.parts(name)) >= count and self.parts(name)))

    def end(self) -> grpc.RpcError | None:
        """Waits for the end of the stream. None: it ended with OK."""
        with self._changed:
            assert self._changed.wait_for(lambda: self._ended, WAIT_S), "the stream stays open"
        return self._end

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self.half_close()
        self.call.cancel()
