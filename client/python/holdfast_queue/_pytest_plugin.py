"""The fixtures. pytest finds them through the package's entry point."""

from collections.abc import Iterator

import pytest

from ._testing._temporary_node import TemporaryNode


@pytest.fixture
def holdfast_node() -> Iterator[TemporaryNode]:
    """A real, empty Holdfast node for one test. It has `endpoint` and `client()`."""
    with TemporaryNode() as node:
        yield node


@pytest.fixture
def holdfast_node_with_clock() -> Iterator[TemporaryNode]:
    """The same with a test clock, so it also has `advance()`, `now()` and `drain()`."""
    with TemporaryNode(test_clock=True) as node:
        yield node
