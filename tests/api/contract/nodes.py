"""Nodes for the tests: one or three, each with its own data directory, on loopback."""

import itertools
from typing import Any, Self

import grpc

from tests.api.contract.stubs import v1
from tests.harness import node as harness
from tests.harness.cluster import Cluster


def _bytes_of(message: Any) -> bytes:
    serialized: bytes = message if isinstance(message, bytes) else message.SerializeToString()
    return serialized


class Node(harness.Node):
    """A node, and a client for each of its services."""

    def start(self) -> Self:
        super().start()
        # A new channel, because the old one would wait for seconds before it connects again.
        self.channel = grpc.insecure_channel(
            self.address,
            options=[
                ("grpc.max_receive_message_length", 64 << 20),
                ("grpc.use_local_subchannel_pool", 1),
            ],
        )
        self._cleanup.callback(self.channel.close)
        self.stubs = [
            v1.HoldfastStub(self.channel),
            v1.AdminStub(self.channel),
            v1.ClusterStub(self.channel),
        ]
        return self


class Nodes(Cluster):
    """One node or a cluster."""

    def __init__(self, binary: str, count: int, *flags: str) -> None:
        super().__init__(binary, count, *flags, node_class=Node)
        self._turns = itertools.cycle(self.nodes)

    def method(self, name: str) -> Any:
        """The method of the next node, in turn: every promise holds at each."""
        return next(getattr(stub, name) for stub in next(self._turns).stubs if hasattr(stub, name))

    def raw_method(self, name: str) -> Any:
        """The same of the service Holdfast, but it takes serialized messages, too."""
        service = v1.EnqueueRequest.DESCRIPTOR.file.pool.FindServiceByName("holdfast.v1.Holdfast")
        method = service.methods_by_name[name]
        channel = next(self._turns).channel
        kind = channel.stream_stream if name in ("EnqueueStream", "Work") else channel.unary_unary
        return kind(
            f"/{service.full_name}/{name}",
            request_serializer=_bytes_of,
            response_deserializer=getattr(v1, method.output_type.name).FromString,
        )
