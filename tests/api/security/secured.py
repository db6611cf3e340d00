"""A node with TLS and `--auth required`, and clients for each of its protocols."""

import glob
import json
import pathlib
import queue
import socket
import unittest
from collections.abc import Iterator
from typing import Any

import grpc
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

from tests.api.http.http_node import JSON
from tests.api.tls.tls_node import TlsNode, trusting
from tests.harness.wait import PATIENCE_S


def _load_methods() -> dict[str, Any]:
    pool = descriptor_pool.DescriptorPool()
    files = {}
    for path in sorted(glob.glob("proto/holdfast/**/*_descriptor_set.pb", recursive=True)):
        for file in descriptor_pb2.FileDescriptorSet.FromString(read(path)).file:
            if file.name not in files:
                files[file.name] = file
                pool.Add(file)
    return {f"{service.name}/{method.name}": (
                pool.FindServiceByName(f"{file.package}.{service.name}")
                .methods_by_name[method.name], method.client_streaming)
            for file in files.values() for service in file.service for method in service.method}


def read(path: str) -> bytes:
    return pathlib.Path(path).read_bytes()


# "Service/Method": its descriptor, and whether it is a stream.
METHODS = _load_methods()
_MESSAGES = message_factory.MessageFactory()


class Grpc:
    """One connection. Messages are dicts, and "Enqueue" is short for "Holdfast/Enqueue"."""

    def __init__(self, address: str, token: str, certificate: str) -> None:
        pair = [read(certificate + end) for end in (".key", ".pem")] if certificate else []
        self.channel = grpc.secure_channel(
            address, grpc.ssl_channel_credentials(read("certs/ca.pem"), *pair),
            [("grpc.use_local_subchannel_pool", 1), ("grpc.enable_http_proxy", 0)])
        self.token = token
        self.accepted_guards: list[str] = []

    def start(self, name: str, requests: Iterator[dict[str, Any]]) -> Any:
        method = METHODS[name if "/" in name else f"Holdfast/{name}"][0]
        request, response = map(_MESSAGES.GetPrototype, (method.input_type, method.output_type))
        call = self.channel.stream_stream(
            f"/{method.containing_service.full_name}/{method.name}",
            lambda fields: json_format.ParseDict(fields, request()).SerializeToString(),
            lambda data: _as_dict(response.FromString(data)))
        metadata = [("authorization", f"Bearer {self.token}")] if self.token else []
        metadata += [("holdfast-accept", code) for code in self.accepted_guards]
        return call(requests, timeout=PATIENCE_S, metadata=metadata)

    def stream(self, name: str, /, **first: Any) -> tuple[Any, Any]:
        """Returns a function that sends further requests, and the responses."""
        requests: queue.Queue[Any] = queue.Queue()
        requests.put(first)
        responses = self.start(name, iter(requests.get, None))
        responses.add_done_callback(lambda _: requests.put(None))
        return requests.put, responses

    def call(self, name: str, /, **fields: Any) -> Any:
        return list(self.start(name, iter([fields])))[0]

    def code(self, name: str, /, **fields: Any) -> str:
        return end_of(self.start(name, iter([fields])))


def _as_dict(message: Any) -> Any:
    _drop_details(message)
    return json_format.MessageToDict(message, preserving_proto_field_name=True)


def _drop_details(message: Any) -> None:
    """The details of a google.rpc.Status have types that the descriptor sets lack."""
    for field, value in message.ListFields():
        if field.full_name == "google.rpc.Status.details":
            message.ClearField("details")
        elif field.message_type and not field.message_type.GetOptions().map_entry:
            for item in value if field.label == field.LABEL_REPEATED else [value]:
                _drop_details(item)


def end_of(responses: Any) -> str:
    """Reads a call to its end, and returns the name of its status code."""
    try:
        list(responses)
    except grpc.RpcError as error:
        return str(error.code().name)
    return "OK"


class Beanstalk:
    def __init__(self, connection: socket.socket) -> None:
        self.file = connection.makefile("rwb")

    def send(self, line: str) -> str:
        """Returns the reply with its data, or "" if the connection is closed."""
        self.file.write(line.encode() + b"\r\n")
        self.file.flush()
        reply = self.file.readline().decode()
        if reply.startswith(("OK ", "FOUND ", "RESERVED ")):
            reply += self.file.read(int(reply.split()[-1]) + 2).decode()
        return reply.strip()

    def put(self, body: str) -> str:
        return self.send(f"put 0 0 600 {len(body)}\r\n{body}")


class SecuredNode(TlsNode):
    def __init__(self, test: unittest.TestCase, **settings: Any) -> None:
        super().__init__(test, **{"auth": "required", **settings})

    def with_admin(self) -> "SecuredNode":
        self.wait_ready()
        self.admin = self.grpc(self.text(f"token create admin --data-dir {self.data}").strip())
        return self

    def token(self, name: str, allow: str, **fields: Any) -> str:
        created = self.admin.call("Tokens/CreateToken", name=name, allow=[allow], **fields)
        return str(created.get("secret", ""))

    def grpc(self, token: str = "", certificate: str = "") -> Grpc:
        client = Grpc(self.ports()["grpc"], token, certificate)
        self._test.addCleanup(client.channel.close)
        return client

    def beanstalk(self, token: str = "", certificate: str = "") -> Beanstalk:
        client = Beanstalk(self.secure("beanstalk", trusting(identity=certificate)))
        if token:
            self._test.assertEqual(client.put(f"oauth {token} project"), "INSERTED 0")
        return client

    def post(self, token: str, method: str, /, **fields: Any) -> tuple[int, str]:
        return self.request("POST", f"/v1/{method}", json.dumps(fields).encode(),
                            {**JSON, "Authorization": f"Bearer {token}"})

    def metric(self, series: str) -> float:
        text = self.request("GET", "/metrics", None,
                            {"Authorization": f"Bearer {self.admin.token}"})[1]
        return float(text.split(f"\n{series} ")[1].split()[0])

    def add_job(self, name: str, **spec: Any) -> str:
        return str(self.admin.call("Enqueue", queue=name, jobs=[spec])["results"][0]["job_id"])

    def add_lease(self, name: str) -> Any:
        self.add_job(name)
        return self.admin.call("Reserve", queues=[name], lease="600s")["jobs"][0]["lease"]
