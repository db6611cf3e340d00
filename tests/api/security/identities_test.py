"""Tokens, certificates, JWTs, the console's cookie, and the audit log."""

import contextlib
import json
import pathlib
import shutil
import socket
import time
from typing import Any

import jwt
from cryptography.hazmat.primitives.asymmetric import ec, rsa

from tests.api.http.http_node import JSON
from tests.api.security.secured import Beanstalk, SecuredNode, end_of, read
from tests.api.tls.tls_node import InFolder, holdfast
from tests.harness import overlap
from tests.harness.cluster import member_settings
from tests.harness.wait import PATIENCE_S, wait_until

WHOAMI = "Tokens/GetIdentity"
UNKNOWN = "UNAUTHENTICATED"


class Identities(InFolder):
    def test_optional_mode_serves_anonymous_clients_and_guards_tokens(self) -> None:
        node = SecuredNode(self, auth="optional")
        node.wait_ready()
        self.assertEqual(node.grpc("for-a-proxy").code("ListQueues"), "OK")
        self.assertRegex(node.beanstalk().put("oauth refresh"), "INSERTED [1-9]")
        self.assertIn("first token", node.text("token create w --allow work:a", 1))
        admin = node.text("token create admin").strip()
        self.assertIn("admin token", node.text("token create second --allow admin", 1))
        self.assertEqual(node.grpc().code("PurgeQueue", queue="default"), "OK")
        self.assertEqual(node.grpc("mistyped").code("ListQueues"), UNKNOWN)
        for allow in ("work", "work:*.mail", "monitor:a", "root", "work:a," * 33, ""):
            status, _ = node.post(admin, "Tokens/CreateToken", name="a", allow=[allow])
            self.assertEqual(status, 400, allow)
        node.text("token revoke admin --yes", token=admin)
        self.assertEqual(node.grpc().code("Tokens/CreateToken", name="again"), UNKNOWN)
        self.assertEqual(node.grpc("hf_disk_guess").code(WHOAMI), UNKNOWN)
        node.text(f"token create again --allow admin --data-dir {node.data}")
        self.assertEqual(list(node.data.glob("access-*")), [])

    def test_anonymous_callers_are_counted_on_every_port(self) -> None:
        calls, streams = "holdfast_auth_anonymous_calls_total", "holdfast_auth_anonymous_streams"
        node, *others = [SecuredNode(self, auth="optional", **each) for each in member_settings(3)]
        token = node.with_admin().admin.token
        node.text("health")
        node.text("cluster status", token=token)
        node.beanstalk(token).put("x")
        for each in (node, *others):
            each.admin = each.grpc(token)
            wait_until(lambda client=each.admin: client.code(WHOAMI) == "OK")
            self.assertEqual((each.metric(calls), each.metric(streams)), (0, 0))

        node.grpc().call("ListQueues")
        node.grpc(certificate="certs/client-app").call("ListQueues")
        for path in ("/v1/Holdfast/ListQueues", "/metrics", "/3/projects/p/queues"):
            self.assertEqual(node.request("GET", path)[0], 200)
        beanstalk = node.beanstalk()
        beanstalk.put("x")
        _, stream = node.grpc().stream("Work", subscribe={"queues": ["a"]})
        next(stream)
        self.assertEqual((node.metric(calls), node.metric(streams)), (7, 2))
        stream.cancel()
        with contextlib.suppress(OSError):
            beanstalk.send("quit")
        wait_until(lambda: node.metric(streams) == 0)
        logged = wait_until(lambda: node.call("ListQueues") and node.events("anonymous_caller"))
        self.assertIn("127.0.0.1:", logged[0]["peer"])

    def test_backup_token_creates_backups_but_cannot_restore(self) -> None:
        node = SecuredNode(self).with_admin()
        token = node.token("nightly", "backup")
        node.add_job("a")
        node.text("backup create backup", token=token)
        node.admin.call("PurgeQueue", queue="a")
        self.assertIn("nightly", node.text("backup restore backup --queue a", 1, token))
        self.assertNotIn("jobs", node.admin.call("Reserve", queues=["a"]))
        node.text("backup restore backup --queue a", token=node.admin.token)
        self.assertIn("jobs", node.admin.call("Reserve", queues=["a"]))

    def test_tokens_survive_and_secrets_are_written_nowhere(self) -> None:
        node = SecuredNode(self, audit_log="audit", log_level="debug").with_admin()
        admin = node.admin.token
        token = node.text("token create ops --allow manage:a --expires 1d --max-stored-bytes 1KiB",
                         token=admin).strip()
        self.assertIn("TOKEN_EXISTS",
                      node.post(admin, "Tokens/CreateToken", name="ops", allow=["admin"])[1])
        beanstalk = node.beanstalk(admin)
        self.assertEqual(beanstalk.put(f"oauth {admin}"), "INSERTED 0")
        self.assertEqual(beanstalk.put(f"oauth {token}"), "NOT_PERMITTED")
        beanstalk.send(f"auth {token}")
        self.assertNotIn(token, node.text(f"token revoke {token}", 1, admin))
        node.add_job("a")
        client = node.grpc(token)
        client.call("PurgeQueue", queue="a")
        client.code("PurgeQueue", queue='b"\n')
        client.token = ""
        self.assertEqual(client.code("PurgeQueue", queue="a"), UNKNOWN)
        wait_until(lambda: "last_use_time" in node.admin.call("Tokens/ListTokens")["tokens"][1])
        self.assertRegex(node.text("token list", token=admin), "ops +manage:a .*stored_bytes=1024")
        self.assertEqual(len(json.loads(node.text("token list --format json", token=admin))), 2)
        node.text("backup create backup", token=admin)
        wait_until(lambda: b"BeginBackup" in read("audit"))
        records = [json.loads(line) for line in read("audit").splitlines()]
        self.assertEqual(
            [(r["identity"], r["queue"], r["result"]) for r in records if "Purge" in r["action"]],
            [("ops", "a", "OK"), ("ops", 'b"\\n', "QUEUE_NOT_FOUND"),
             ("", "", "NOT_AUTHENTICATED")])
        node.kill()
        for path in (*node.log.parent.rglob("*"), *pathlib.Path().rglob("*")):
            content = path.read_bytes() if path.is_file() else b""
            self.assertFalse(token[3:].encode() in content or admin[3:].encode() in content, path)
        self.check_after_start(node, token)
        shutil.rmtree(node.data)
        holdfast(f"backup restore backup --data-dir {node.data}")
        self.check_after_start(node, token)

    def check_after_start(self, node: SecuredNode, token: str) -> None:
        node.start()
        node.wait_ready()
        self.assertIn("ops", node.text("token whoami", token=token))
        node.stop()

    def test_revocation_ends_waiting_calls_on_other_nodes(self) -> None:
        first, second, third = [SecuredNode(self, **settings) for settings in member_settings(3)]
        token = first.with_admin().token("w", "work:a")
        reader = second.grpc(first.token("reader", "inspect:a"))
        wait_until(lambda: reader.code(WHOAMI) == "OK")
        client, beanstalk = second.grpc(token), second.beanstalk(token)
        # The leader may be another node, so the scope must travel with the command.
        leases = [first.add_lease(name) for name in "bcdef"]
        self.assertTrue(all("error" in r for r in client.call("Delete", leases=leases)["results"]))
        reserve = client.start("Reserve", iter([{"queues": ["a"], "wait": "80s"}]))
        _, stream = client.stream("Work", subscribe={"queues": ["a"], "credits": 1})
        next(stream)
        started = time.monotonic()
        first.admin.call("Tokens/RevokeToken", name="w")
        self.assertEqual([end_of(stream), end_of(reserve), client.code(WHOAMI)], [UNKNOWN] * 3)
        with contextlib.suppress(OSError):
            beanstalk.file.read()
        print(f"revoked everywhere in {time.monotonic() - started:.2f} s")
        self.assertLess(time.monotonic() - started, PATIENCE_S, "beanstalkd stayed open")

        # A node that is cut off may miss a revocation, so it serves only operators.
        first.kill()
        third.kill()
        wait_until(lambda: reader.code("ListQueues", stale=True) == "UNAVAILABLE")
        self.assertEqual(second.grpc(first.admin.token).code("ListQueues", stale=True), "OK")

    def test_certificates_and_listeners_stand_for_tokens(self) -> None:
        node = SecuredNode(self, listen_beanstalk="unix:s", beanstalk_identity="local").with_admin()
        client = node.grpc(certificate="certs/client-app")
        self.assertEqual(client.code(WHOAMI), UNKNOWN)
        self.assertEqual(node.token("mailer", "enqueue:a", certificate_name="app"), "")
        self.assertEqual(client.call(WHOAMI)["name"], "mailer")
        node.admin.call("Tokens/RevokeToken", name="mailer")
        self.assertEqual(client.code(WHOAMI), UNKNOWN)

        connection = self.enterContext(socket.socket(socket.AF_UNIX))
        connection.connect("s")
        beanstalk = Beanstalk(connection)
        self.assertEqual(beanstalk.put("x"), "NOT_AUTHENTICATED")
        node.token("local", "enqueue:default")
        self.assertRegex(beanstalk.put("x"), "INSERTED [1-9]")
        self.assertEqual(beanstalk.send("reserve"), "NOT_PERMITTED")

    def test_cookie_counts_only_for_the_consoles_own_requests(self) -> None:
        node = SecuredNode(self).with_admin()
        console = {**JSON, "X-Holdfast-Console": "1"}
        body = json.dumps({"token": node.admin.token}).encode()
        self.assertEqual(node.request("POST", "/auth/login", body, JSON)[0], 403)
        for wrong, status in ((b'{"token": "x"}', 401), (b'{"token": 1}', 400), (b"[", 400)):
            self.assertEqual(node.request("POST", "/auth/login", wrong, console)[0], status)
        with contextlib.closing(node.connection()) as connection:
            connection.request("POST", "/auth/login", body, console)
            cookie, *attributes = connection.getresponse().headers["Set-Cookie"].split("; ")
        self.assertLessEqual({"HttpOnly", "Secure", "SameSite=Strict"}, set(attributes))
        for headers, status in ((console, 200), (JSON, 401),
                                ({**console, "Sec-Fetch-Site": "same-site"}, 401)):
            sent = {**headers, "Cookie": f"a=b; {cookie}"}
            self.assertEqual(node.request("GET", f"/v1/{WHOAMI}", None, sent)[0], status)

    def test_jwts_need_the_right_key_and_claims(self) -> None:
        key, curve = rsa.generate_private_key(65537, 2048), ec.generate_private_key(ec.SECP256R1())
        keys = [json.loads(jwt.algorithms.RSAAlgorithm.to_jwk(key.public_key())),
                json.loads(jwt.algorithms.ECAlgorithm.to_jwk(curve.public_key())),
                {"kty": "oct", "k": "c2VjcmV0"}]
        file = pathlib.Path("keys.json")
        file.write_text(json.dumps({"keys": keys}, indent=1), "utf-16", newline="\r\n")
        node = SecuredNode(self, jwt_keys=file, jwt_issuer="idp")
        node.wait_ready()

        def signed(signer: Any = key, algorithm: str = "RS256", **changes: Any) -> str:
            claims = {"iss": "idp", "aud": ["x", "holdfast"], "sub": "anna", "holdfast": "work:a",
                      "exp": time.time() + 600, "scope": "admin holdfast:monitor", **changes}
            return str(jwt.encode({k: v for k, v in claims.items() if v}, signer, algorithm))

        for good in (signed(), signed(key, "PS256"), signed(curve, "ES256")):
            self.assertEqual(node.grpc(good).call(WHOAMI),
                             {"name": "jwt:anna", "allow": ["work:a", "monitor"], "limits": {}})
        altered = signed(holdfast="admin").rsplit(".", 1)[0] + "." + signed().rsplit(".", 1)[1]
        for bad, cause in (
                (signed(None, "none"), "not signed"), (signed("secret", "HS256"), "not signed"),
                (altered, "not signed"), (good[:-82], "signature"), ("a.b", "malformed"),
                (signed(iss="other"), "issuer"), (signed(aud="x"), "audience"),
                (signed(exp=1), "expired"), (signed(exp=None), "no expiry"),
                (signed(nbf=time.time() + 500), "not valid yet"), (signed(sub=None), "subject"),
                (signed(holdfast=None, scope="admin"), "no permissions"),
                (signed(holdfast_limits={"connection": 1}), "unknown limit")):
            status, text = node.post(bad, WHOAMI)
            self.assertEqual(status, 401, cause)
            self.assertIn(cause, text)

        client = node.grpc(signed(holdfast_limits={"connections": 1}))
        _, stream = client.stream("Work", subscribe={"queues": ["a"]})
        next(stream)
        renewed = signed(holdfast_limits={"connections": 1})
        self.assertIn("IDENTITY_LIMIT", node.post(renewed, WHOAMI)[1])
        file.write_text("{")
        wait_until(lambda: node.events("jwt_keys_failed"))
        self.assertEqual(node.post(signed(), WHOAMI)[0], 200)
        file.write_text(json.dumps(keys[1]))
        self.assertEqual(end_of(stream), UNKNOWN)
        self.assertEqual(node.post(good, WHOAMI)[0], 200)


if __name__ == "__main__":
    overlap.main()
