"""Waits for a job until a test kills it. Needs HOLDFAST_CA and HOLDFAST_TOKEN.

    waiting_client.py grpc|http|beanstalk ADDRESS QUEUE
"""

import http.client
import json
import os
import pathlib
import socket
import ssl
import sys

from tests.harness.ports import split_address

CA = pathlib.Path(os.environ["HOLDFAST_CA"])
TOKEN = os.environ["HOLDFAST_TOKEN"]
TLS = ssl.create_default_context(cafile=CA)


def over_grpc(address: str, queue: str) -> None:
    # Only this protocol pays for generating the stubs.
    import grpc

    from tests.api.contract.stubs import v1

    channel = grpc.secure_channel(address, grpc.ssl_channel_credentials(CA.read_bytes()))
    # The first call consumes the handshake. Unread bytes would turn the close into a reset.
    for wait_s in (0, 3600):
        request = v1.ReserveRequest(queues=[queue], wait={"seconds": wait_s})
        v1.HoldfastStub(channel).Reserve(request, metadata=[("authorization", f"Bearer {TOKEN}")])


def over_http(address: str, queue: str) -> None:
    connection = http.client.HTTPSConnection(address, context=TLS)
    body = json.dumps({"queues": [queue], "wait": "1h"})
    connection.request("POST", "/v1/Holdfast/Reserve", body,
                       {"Content-Type": "application/json", "Authorization": f"Bearer {TOKEN}"})
    print(connection.getresponse().read())


def over_beanstalk(address: str, queue: str) -> None:
    plain = socket.create_connection(split_address(address))
    connection = TLS.wrap_socket(plain, server_hostname="localhost")
    login = f"oauth {TOKEN}"
    for command in (f"put 0 0 60 {len(login)}\r\n{login}", f"watch {queue}", "reserve"):
        connection.sendall(f"{command}\r\n".encode())
        print(connection.recv(1024))


if __name__ == "__main__":
    {"grpc": over_grpc, "http": over_http, "beanstalk": over_beanstalk}[sys.argv[1]](*sys.argv[2:])
