"""A revocation takes effect on every port, also when the node cannot learn of it."""

import contextlib
import json
import pathlib
import ssl
import time
from typing import Any

import jwt
from cryptography.hazmat.primitives.asymmetric import ec

from tests.api.security.secured import Beanstalk, SecuredNode, end_of
from tests.api.tls.tls_node import InFolder
from tests.harness import overlap
from tests.harness.cluster import member_settings
from tests.harness.wait import wait_until

WHOAMI = "Tokens/GetIdentity"
KEYS = pathlib.Path("keys.json")


def publish(*keys: Any) -> None:
    pathlib.Path("new.json").write_text(json.dumps({"keys": keys}))
    pathlib.Path("new.json").replace(KEYS)


def await_close(client: Beanstalk) -> None:
    """Raises TimeoutError if the connection stays open."""
    with contextlib.suppress(ConnectionError, ssl.SSLError):
        client.file.read()


class Workers:
    """A Work stream, a Reserve and a beanstalkd reserve that wait for the queue `a`."""

    def __init__(self, node: SecuredNode, token: str) -> None:
        client = node.grpc(token)
        self.reserve = client.start("Reserve", iter([{"queues": ["a"], "wait": "80s"}]))
        self.beanstalk = node.beanstalk(token)
        self.beanstalk.send("watch a")
        self.beanstalk.file.write(b"reserve\r\n")
        self.beanstalk.file.flush()
        _, self.stream = client.stream("Work", subscribe={"queues": ["a"], "credits": 1})
        next(self.stream)

    def ends(self) -> list[str]:
        await_close(self.beanstalk)
        return [end_of(self.stream), end_of(self.reserve)]


class Revocation(InFolder):
    def test_jwts_follow_the_key_file(self) -> None:
        key = ec.generate_private_key(ec.SECP256R1())
        public = json.loads(jwt.algorithms.ECAlgorithm.to_jwk(key.public_key()))
        token = str(jwt.encode({"iss": "idp", "aud": "holdfast", "sub": "anna",
                                "holdfast": "work:a", "exp": time.time() + 600}, key, "ES256"))
        publish()
        node = SecuredNode(self, jwt_keys=KEYS, jwt_issuer="idp").with_admin()
        admin = node.admin.token

        def metrics() -> list[str]:
            headers = {"Authorization": f"Bearer {admin}"}
            return node.request("GET", "/metrics", None, headers)[1].splitlines()

        publish({"kty": "RSA"}, public)
        wait_until(lambda: node.post(token, WHOAMI)[0] == 200)
        self.assertIn('holdfast_jwt_keys{state="unusable"} 1', metrics())
        self.assertIn("key 1 is malformed", node.events("jwt_keys_skipped")[0]["message"])

        workers = Workers(node, token)
        KEYS.unlink()
        self.assertEqual(workers.ends(), ["UNAVAILABLE"] * 2)
        self.assertEqual(node.post(token, WHOAMI)[0], 503)
        self.assertIn("holdfast_jwt_keys_reload_failed 1", metrics())
        wait_until(lambda: "--jwt-keys" in node.post(admin, "Cluster/GetCluster")[1])

        publish(public)
        wait_until(lambda: "holdfast_jwt_keys_reload_failed 0" in metrics())
        workers = Workers(node, token)
        publish()
        self.assertEqual(workers.ends(), ["UNAUTHENTICATED"] * 2)
        self.assertEqual(node.post(token, WHOAMI)[0], 401)

    def test_stream_outlasts_a_failover_but_not_the_quorum(self) -> None:
        nodes = [SecuredNode(self, **settings) for settings in member_settings(3)]
        token = nodes[0].with_admin().token("w", "work:a")
        admin = nodes[0].admin.token
        status = json.loads(nodes[0].text("cluster status --format json", token=admin))
        leader = nodes.pop(int(status["leaders"][0]) - 1)  # Shard 0 holds the tokens.
        node, other = nodes
        node.admin = node.grpc(admin)
        wait_until(lambda: node.post(token, WHOAMI)[0] == 200)
        _, stream = node.grpc(token).stream("Work", subscribe={"queues": ["a"], "credits": 1})
        next(stream)
        leader.kill()
        wait_until(lambda: node.admin.code("Tokens/ListTokens") == "OK")
        wait_until(lambda: node.admin.code("Enqueue", queue="a", jobs=[{}]) == "OK")
        self.assertTrue(any("jobs" in response for response in stream))

        idle = node.beanstalk(admin)
        other.kill()
        self.assertEqual(end_of(stream), "UNAVAILABLE")
        self.assertIn("cannot check tokens", stream.details())
        await_close(idle)


if __name__ == "__main__":
    overlap.main()
