"""Runs the blocking methods of a Client on threads, for asyncio."""

from __future__ import annotations

import asyncio
import functools
from collections.abc import AsyncIterator, Coroutine, Iterator
from typing import TYPE_CHECKING, Any, Callable, TypeVar

from ._client import Client

T = TypeVar("T")

if TYPE_CHECKING:
    from typing_extensions import Concatenate, ParamSpec

    P = ParamSpec("P")


class HasClient:
    def __init__(self, sync: Client) -> None:
        self.sync = sync


def on_thread(
    method: Callable[Concatenate[Client, P], T],
) -> Callable[Concatenate[HasClient, P], Coroutine[Any, Any, T]]:
    """The same method as a coroutine."""

    @functools.wraps(method)
    async def call(self: HasClient, /, *args: P.args, **kwargs: P.kwargs) -> T:
        return await asyncio.to_thread(method, self.sync, *args, **kwargs)

    return call


async def iterate(items: Iterator[T]) -> AsyncIterator[T]:
    end = object()
    while True:
        item: Any = await asyncio.to_thread(next, items, end)
        if item is end:
            return
        yield item
