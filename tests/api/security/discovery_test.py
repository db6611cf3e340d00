"""OpenID discovery, EdDSA, and the causes in the refusals of JWTs."""

import json
import time
from pathlib import Path
from typing import Any

import grpc
import jwt
from cryptography.hazmat.primitives.asymmetric import ed448, ed25519

from tests.api.http.http_node import JSON
from tests.api.security.provider import DISCOVERY, Provider, key_set, response, signed
from tests.api.security.secured import SecuredNode, end_of
from tests.api.tls.tls_node import InFolder, holdfast
from tests.harness import overlap
from tests.harness.wait import wait_until

WHOAMI = "Tokens/GetIdentity"


class Discovery(InFolder):
    def setUp(self) -> None:
        super().setUp()
        self.provider = Provider(self)
        self.issuer = self.provider.announce("/realms/shop/")
        self.document = "/realms/shop" + DISCOVERY
        self.old = signed("old", iss=self.issuer, holdfast="work:a")
        self.new = signed("new", iss=self.issuer, holdfast="work:a")

    def start(self, **settings: Any) -> SecuredNode:
        return SecuredNode(self, jwt_issuer=self.issuer, jwt_keys_ca="ca.crt",
                           jwt_keys_refresh="1s", **settings).with_admin()

    def await_failure(self, node: SecuredNode, cause: str) -> None:
        node.wait_until(
            lambda: any(cause in event["message"] for event in node.events("jwt_keys_failed")),
            cause)

    def test_node_starts_without_its_provider_and_refuses_wrong_documents(self) -> None:
        self.provider.paths[self.document] = response(b"busy", 503)
        node = self.start()
        self.await_failure(node, f"--jwt-issuer {self.issuer}: {DISCOVERY}: ")
        self.assertEqual(node.metric("holdfast_jwt_keys_reload_failed"), 1)
        wait_until(lambda: "status 503" in node.post(node.admin.token, "Cluster/GetCluster")[1])
        plain = self.provider.url.replace("https", "http")
        for fields, cause in (({"issuer": self.issuer[:-1]}, f"issuer '{self.issuer[:-1]}'"),
                              ({"jwks_uri": plain + "/keys?hidden"}, f"'{plain}/keys' does not")):
            self.provider.announce("/realms/shop/", **fields)
            self.await_failure(node, cause)
            self.assertEqual(node.post(self.old, WHOAMI)[0], 503)
        self.assertEqual({path for path, _ in self.provider.requests}, {self.document})

        self.provider.announce("/realms/shop/")
        wait_until(lambda: node.metric("holdfast_jwt_keys_fetch_failed") == 0)
        self.assertEqual(node.post(self.old, WHOAMI)[0], 200)
        self.provider.answer = None
        wait_until(self.provider.hangs.is_set)
        node.stop()

    def test_keys_move_and_rotate_while_discovery_is_down(self) -> None:
        Path("token").write_text("ours\n")
        node = self.start(jwt_keys_token_file="token")
        wait_until(lambda: node.post(self.old, WHOAMI)[0] == 200)
        self.assertEqual(set(self.provider.requests),
                         {(self.document, "Bearer ours"), ("/keys", "Bearer ours")})

        elsewhere = Provider(self)
        elsewhere.answer = response(b"who are you?", 401)
        self.provider.announce("/realms/shop/", jwks_uri=elsewhere.url + "/moved?p=a")
        self.await_failure(node, "/moved', which is on another host")
        self.assertEqual(node.post(self.old, WHOAMI)[0], 200)

        _, stream = node.grpc(self.old).stream("Work", subscribe={"queues": ["a"]})
        next(stream)
        self.provider.paths[self.document] = response(b"<html>")
        self.await_failure(node, "not a JSON object")
        elsewhere.answer = response(key_set("new"))
        self.assertEqual(end_of(stream), "UNAUTHENTICATED")
        self.assertEqual(node.post(self.new, WHOAMI)[0], 200)
        self.assertEqual(set(elsewhere.requests), {("/moved?p=a", None)})
        self.assertEqual(len(node.events("jwt_keys_discovered")), 2)
        self.assertEqual(node.metric("holdfast_jwt_keys_fetch_failed"), 1)
        self.assertEqual(node.metric("holdfast_jwt_keys_reload_failed"), 0)

        # No new key can make it valid, so clients must not retry it.
        status, text = node.post(str(jwt.encode({}, "s" * 32, "HS256")), WHOAMI)
        self.assertEqual(status, 401)
        self.assertIn("'HS256'", text)
        self.provider.paths[self.document] = None
        wait_until(self.provider.hangs.is_set)
        node.stop()

    def test_check_names_an_issuer_that_discovery_cannot_use(self) -> None:
        holdfast(f"serve --check --jwt-issuer {self.issuer} --jwt-keys-ca ca.crt")
        for flags, cause in (("--jwt-issuer idp", "https://"),
                             ("--jwt-issuer http://idp.invalid", "https://"),
                             (f"--jwt-issuer {self.issuer.replace('//', '//a:b@')}", "password"),
                             (f"--jwt-issuer {self.provider.url}{DISCOVERY}", "must not include"),
                             ("--jwt-keys keys.json", "needs --jwt-issuer"),
                             ("--jwt-audience-claim client_id", "needs --jwt-issuer")):
            self.assertIn(cause, holdfast(f"serve --check {flags}", 2))
        self.assertEqual(self.provider.requests, [])


class Signatures(InFolder):
    def test_eddsa_works_only_with_the_keys_own_curve(self) -> None:
        keys = {"Ed25519": ed25519.Ed25519PrivateKey.generate(),
                "Ed448": ed448.Ed448PrivateKey.generate()}
        Path("keys.json").write_text(json.dumps({"keys": [
            json.loads(jwt.algorithms.OKPAlgorithm.to_jwk(key.public_key()))
            | {"kid": curve, "alg": "EdDSA"} for curve, key in keys.items()]}))
        node = SecuredNode(self, jwt_keys="keys.json", jwt_issuer="idp").wait_ready()
        names = ("EdDSA", "Ed25519", "Ed448", "ES256", "RS256", "HS256")
        signer = jwt.PyJWS(algorithms=[])
        for name in names:
            signer.register_algorithm(name, jwt.algorithms.OKPAlgorithm())
        claims = json.dumps({"iss": "idp", "aud": "holdfast", "sub": "app", "holdfast": "monitor",
                             "exp": time.time() + 3600}).encode()
        for curve, key in keys.items():
            for name in names:
                for key_id in keys:
                    token = str(signer.encode(claims, key, name, {"kid": key_id}))
                    fits = key_id == curve and name in ("EdDSA", curve)
                    status, text = node.post(token, WHOAMI)
                    self.assertEqual(status, 200 if fits else 401, (curve, name, key_id))
                    self.assertIn("jwt:app" if fits else f"'{name}'", text)

    def test_refusal_shows_the_same_escaped_cause_on_every_port(self) -> None:
        Path("keys.json").write_bytes(key_set("old"))
        settings = {"jwt_keys": "keys.json", "jwt_issuer": "private-issuer"}
        node = SecuredNode(self, **settings, audit_log="audit.log").wait_ready()
        token = signed("new", iss="a%0a'\r\n\x1b\u202e", aud=["\u00e9" * 60] * 4)
        shown = r"(kid) 'new', the algorithm (alg) 'RS256', the issuer (iss) 'a%0a\'\r\n\x1b\xe2"

        self.assertEqual(node.beanstalk().put(f"oauth {token}"), "NOT_AUTHENTICATED")
        log = Path("audit.log")
        wait_until(lambda: log.read_text().endswith("\n"))
        messages = [json.loads(log.read_text().splitlines()[0])["detail"]]
        with self.assertRaises(grpc.RpcError) as refused:
            node.grpc(token).call(WHOAMI)
        messages.append(refused.exception.details())
        login = node.request("POST", "/auth/login", json.dumps({"token": token}).encode(),
                             {**JSON, "X-Holdfast-Console": "1"})
        for _, text in (node.post(token, WHOAMI), login):
            messages.append(json.loads(text)["message"])
        Path("jwt").write_text(token)
        messages.append(node.cli("token", "whoami", "--token-file", "jwt", codes=[1]).stderr)
        for message in messages:
            self.assertIn(shown, message)
            self.assertIn(r"\xa9'... and 1 more]", message)
            for hidden in ("private-issuer", *token.split(".")):
                self.assertNotIn(hidden, message)


if __name__ == "__main__":
    overlap.main()
