"""Gives gRPC's calls real deadlines, also while a program's test has moved time.time()."""

from __future__ import annotations

from typing import Any

from .._model import _real_time as time


class _Timeout(float):
    """grpcio computes `time.time() + timeout`, and its core compares that with the real clock.

    Adding the clocks' difference would not do: freezegun gives each caller another time.
    """

    def __radd__(self, _now: float) -> float:
        return time.time() + float(self)


class Unary:
    """The callable of gRPC for a unary method. Thread-safe."""

    def __init__(self, method: Any) -> None:
        self._method = method

    def __call__(self, request: Any, timeout: float, metadata: Any) -> Any:
        return self._method(request, timeout=_Timeout(timeout), metadata=metadata)

    def with_call(self, request: Any, timeout: float, metadata: Any) -> Any:
        return self._method.with_call(request, _Timeout(timeout), metadata)

    def future(self, request: Any, timeout: float, metadata: Any) -> Any:
        return self._method.future(request, _Timeout(timeout), metadata)
