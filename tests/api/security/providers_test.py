"""The recipes of docs/identity-providers.md, keys from a URL, and large JWTs."""

import json
import re
import shutil
from pathlib import Path
from typing import Any

from tests.api.http.http_node import HOLDFAST, JSON
from tests.api.security.provider import Provider, key_set, response, signed
from tests.api.security.secured import SecuredNode, end_of
from tests.api.tls.tls_node import InFolder, holdfast
from tests.harness import overlap
from tests.harness.process import Process
from tests.harness.wait import wait_until

PAGE = Path("docs/identity-providers.md").read_text()
WHOAMI = "Tokens/GetIdentity"
OLD, NEW = signed("old", holdfast="work:a"), signed("new", holdfast="work:a")
SYSTEM_ROOTS = {"SSL_CERT_FILE": "certs/ca.pem"}


class WithProvider(InFolder):
    def setUp(self) -> None:
        super().setUp()
        self.provider = Provider(self)
        self.settings = {"jwt_keys": self.provider.url, "jwt_issuer": "idp",
                         "jwt_keys_ca": "ca.crt"}
        Path("token").write_text("first\n")


class Recipes(WithProvider):
    def follow(self, title: str, encoding: str = "utf-8", newline: str = "\n") -> None:
        config, rules = re.findall(r"```\w+\n(.*?)```", PAGE.split(f"### {title}\n")[1], re.S)[:2]
        if "jwt-keys =" in config:
            config, count = re.subn(r"(?<=jwt-keys = )https://[^/]+", self.provider.url, config)
        else:
            config, count = re.subn(r"(?<=jwt-issuer = )https://[^/]+(.*)",
                                    lambda match: self.provider.announce(match[1]), config)
        self.assertEqual(count, 1)
        Path("node.conf").write_text(re.sub(r"/var/run/\S+/", "", config))
        Path("jwt.rules").write_text(rules, encoding, newline=newline)
        values = dict(line.split(" = ") for line in config.splitlines())
        self.claims = {"iss": values["jwt-issuer"],
                       "aud": [values.get("jwt-audience", "holdfast"), "account"]}
        self.node = SecuredNode(self, config="node.conf", env=SYSTEM_ROOTS).wait_ready()

    def check(self, claims: dict[str, Any], allow: str) -> None:
        status, text = self.node.post(signed(**(self.claims | claims)), WHOAMI)
        self.assertEqual(status, 200 if allow else 401, text)
        if allow:
            self.assertEqual(json.loads(text)["allow"], allow.split())
            self.assertEqual(json.loads(text)["name"], "jwt:" + claims.get("sub", "app"))
        else:
            self.assertIn("no match in --jwt-rules", text)

    def test_rule_for_a_claim_that_users_can_edit_gets_a_warning(self) -> None:
        for claim in "email", "sub":
            Path("rules").write_text(f"{claim} = a@example.com -> admin")
            printed = holdfast(f"serve --check --jwt-issuer {self.provider.url} --jwt-rules rules")
            self.assertEqual("can grant themselves" in printed, claim == "email", printed)

    def test_keycloak(self) -> None:
        self.follow("Keycloak", "utf-8-sig", "\r\n")
        self.check({"realm_access": {"roles": ["offline_access", "Mail Team"]},
                    "resource_access": {"holdfast": {"roles": ["uma_protection", "sender"]}},
                    "scope": "openid email"}, "enqueue:mail.* inspect:mail.* manage:mail.*")
        self.check({"realm_access": {"roles": ["admin"]},
                    "resource_access": {"wiki": {"roles": ["admin"]}}}, "")

    def test_auth0(self) -> None:
        self.follow("Auth0")
        self.check({"sub": "CLIENT_ID@clients", "scope": "read:users read:metrics",
                    "permissions": ["send:mail", "admin"]}, "enqueue:mail.* monitor work:mail.*")
        self.check({"sub": "auth0|USER_ID", "https://example.com/roles": ["support"]},
                   "inspect:* manage:mail.*")
        self.check({"sub": "auth0|USER_ID2", "permissions": []}, "")

    def test_entra(self) -> None:
        self.follow("Entra ID", "utf-16", "\r\n")
        groups = [f"00000000-0000-0000-0000-{number:012}" for number in range(200)]
        self.check({"roles": ["Mail.Send"], "scp": "User.Read Metrics.Read", "groups": groups,
                    "aio": "x" * 1500}, "enqueue:mail.* inspect:* monitor")
        self.check({"groups": groups[:-1]}, "")

    def test_cognito(self) -> None:
        self.follow("Cognito")
        access = {"aud": None, "client_id": "APP_CLIENT_ID", "token_use": "access"}
        self.check({**access, "sub": "APP_CLIENT_ID", "scope": "queues/send queues/other"},
                   "enqueue:mail.*")
        self.check({**access, "cognito:groups": ["support"], "username": "anna",
                    "scope": "aws.cognito.signin.user.admin"}, "inspect:*")
        for changes, cause in (({"client_id": "other"}, "its claim client_id is 'other'"),
                               ({"aud": "https://bank.test"}, "(aud) 'https://bank.test'")):
            token = signed(**(self.claims | access | changes), scope="queues/send")
            status, text = self.node.post(token, WHOAMI)
            self.assertEqual(status, 401)
            self.assertIn(cause, text)

    def test_kubernetes(self) -> None:
        self.follow("Kubernetes")
        self.assertEqual(self.provider.requests[0], ("/openid/v1/jwks", "Bearer first"))
        for namespace, name, allow in (
                ("shop", "mailer", "enqueue:mail.* work:mail.*"), ("shop", "web", "enqueue:mail.*"),
                ("monitoring", "prometheus", "monitor"), ("shop2", "mailer", "")):
            account = {"namespace": namespace, "serviceaccount": {"name": name}}
            self.check({"sub": f"system:serviceaccount:{namespace}:{name}",
                        "kubernetes.io": account}, allow)

    def test_roles_may_have_our_prefix_and_admin_covers_any_number_of_rules(self) -> None:
        teams = [f"team{number}" for number in range(33)]
        Path("rules").write_text("roles = holdfast:viewer -> monitor\nroles = ops -> admin\n"
                                 + "".join(f"roles = {team} -> work:{team}\n" for team in teams))
        self.claims = {}
        self.node = SecuredNode(self, **self.settings, jwt_rules="rules").wait_ready()
        self.check({"roles": ["holdfast:viewer", "holdfast:work:a"]}, "work:a monitor")
        self.check({"roles": [*teams, "ops"]}, "admin")
        self.assertIn("more than 32", self.node.post(signed(roles=teams), WHOAMI)[1])

    def test_scope_that_exceeds_the_rules_is_logged_once(self) -> None:
        Path("rules").write_text("roles = viewer -> monitor\n")
        self.claims = {}
        self.node = SecuredNode(self, **self.settings, jwt_rules="rules").wait_ready()
        self.check({"roles": ["viewer"], "scope": "holdfast:monitor"}, "monitor")
        for subject in ("first", "second"):
            self.check({"sub": subject, "scope": "holdfast:admin"}, "admin")
        self.node.stop()
        (event,) = self.node.events("jwt_scope_exceeds_rules")
        self.assertIn("first", str(event))


class Keys(WithProvider):
    def await_failure(self, node: SecuredNode, cause: str) -> None:
        node.wait_until(lambda: cause in str(node.events("jwt_keys_failed")), cause)

    def test_unknown_key_causes_a_fetch_and_removed_key_ends_calls(self) -> None:
        node = SecuredNode(self, **self.settings, jwt_keys_refresh="12h").wait_ready()
        _, stream = node.grpc(OLD).stream("Work", subscribe={"queues": ["a"]})
        next(stream)
        self.provider.answer = response(key_set("new"))
        unusable = signed("encrypts", holdfast="admin")
        self.assertEqual(node.post(unusable, WHOAMI)[0], 503)
        for token, code in ((NEW, "OK"), (unusable, "UNAUTHENTICATED")):
            client = node.grpc(token)
            verdict = wait_until(lambda client=client: {client.code(WHOAMI)} - {"UNAVAILABLE"})
            self.assertEqual(verdict, {code})
        self.assertEqual(end_of(stream), "UNAUTHENTICATED")
        self.assertNotEqual(node.post(OLD, WHOAMI)[0], 200)

    def test_worker_follows_the_jwt_in_its_token_file(self) -> None:
        # It read the file once, and so it exited when a service account's token expired.
        self.provider.answer = response(key_set("old", "new"))
        node = SecuredNode(self, **self.settings, jwt_keys_refresh="1s").with_admin()
        Path("token").write_text(OLD)
        worker = self.enterContext(Process(
            [HOLDFAST, "work", "a", "--endpoint", node.address, "--token-file",
             Path("token").absolute(), "--", "true"], env=node.client_env))

        def run_job() -> None:
            job = node.add_job("a")
            worker.wait_until(lambda: node.admin.code("Peek", job_id=job) == "NOT_FOUND")

        run_job()
        Path("next").write_text(NEW + "\n")
        Path("next").rename("token")
        self.provider.answer = response(key_set("new"))
        wait_until(lambda: node.post(OLD, WHOAMI)[0] != 200)
        run_job()

    def test_keys_outlast_each_kind_of_outage(self) -> None:
        node = SecuredNode(self, **self.settings, jwt_keys_refresh="1s").with_admin()
        for answer, cause in ((response(key_set(), 500), "status 500"),
                              (response(b'{"keys": null}'), "not a key set"),
                              (response(key_set())[:-5], "incomplete"),
                              (response(key_set() + b" " * 2**20), "larger than 1MiB")):
            self.provider.answer = answer
            self.await_failure(node, cause)
            self.assertEqual(node.post(signed(holdfast="work:a", jti=cause), WHOAMI)[0], 200)
        self.assertEqual(node.metric("holdfast_jwt_keys_fetch_failed"), 1)
        self.assertEqual(node.metric("holdfast_jwt_keys_reload_failed"), 0)
        self.provider.answer = None
        wait_until(self.provider.hangs.is_set)
        self.assertEqual(node.post(OLD, WHOAMI)[0], 200)
        node.stop()

    def test_node_starts_without_keys_and_follows_its_ca_and_token(self) -> None:
        holdfast("cert create --dir other")
        shutil.copy("other/ca.pem", "ca.crt")
        node = SecuredNode(self, **self.settings, jwt_keys_refresh="1s",
                           jwt_keys_token_file="token", env=SYSTEM_ROOTS).with_admin()
        self.await_failure(node, "its certificate was refused")
        self.assertEqual(self.provider.requests, [])
        self.assertEqual(node.post(OLD, WHOAMI)[0], 503)
        self.assertEqual(node.metric("holdfast_jwt_keys_reload_failed"), 1)
        Path("token").write_text("second\r\n", "utf-16")
        shutil.copy("certs/ca.pem", "ca.crt")
        wait_until(lambda: ("/", "Bearer second") in self.provider.requests)
        wait_until(lambda: node.metric("holdfast_jwt_keys_fetch_failed") == 0)
        self.assertEqual(node.post(OLD, WHOAMI)[0], 200)

        self.provider.answer = response(b'{"keys": []}')
        wait_until(lambda: node.metric("holdfast_jwt_keys_reload_failed") == 1)
        self.assertEqual(node.post(OLD, WHOAMI)[0], 503)

    def test_new_key_with_a_reused_id_is_worth_a_retry(self) -> None:
        self.provider.answer = response(key_set("old").replace(b'"old"', b'"new"'))
        node = SecuredNode(self, **self.settings).wait_ready()
        self.assertEqual(node.post(NEW, WHOAMI)[0], 503)

    def test_check_names_wrong_settings(self) -> None:
        Path("two").write_text("a\nb\n")
        Path("unusable").write_bytes(key_set())
        Path("short").write_text('{"keys": [{"kty": "RSA", "n": "AQAB", "e": "AQAB"}]}')
        Path("none").write_text('{"keys": []}')
        holdfast("serve --check --jwt-issuer i --jwt-keys none")
        url = self.provider.url
        for flags, cause in (("http://idp.invalid/", "https://"),
                             (url.replace("//", "//a:b@"), "password"),
                             (url.removeprefix("https://"), "No such file"),
                             ("unusable", "no RSA, EC or OKP signing key"),
                             ("short", "key 1 "),
                             ("keys.json --jwt-keys-ca ca.crt", "need a URL"),
                             (f"{url} --jwt-keys-ca two", "'two'"),
                             (f"{url} --jwt-keys-token-file two", "one token"),
                             (f"{url} --jwt-rules two", "line 1")):
            self.assertIn(cause, holdfast(f"serve --check --jwt-issuer i --jwt-keys {flags}", 2))
        self.assertEqual(self.provider.requests, [])

    def test_size_limit_holds_on_every_port(self) -> None:
        room = (15_000 - len(signed(app={"may": "monitor"}, pad=""))) * 3 // 4
        tokens = [signed(app={"may": "monitor"}, pad="x" * (room + more)) for more in range(-2, 4)]
        largest = [token for token in tokens if len(token) <= 15_000][-1]
        too_large = next(token for token in tokens if len(token) > 15_000)
        settings = {**self.settings, "jwt_claim": "app.may"}
        node = SecuredNode(self, **settings)
        node.wait_ready()
        for token, code, text in ((largest, 0, "jwt:app"), (too_large, 1, "15000 bytes")):
            Path("jwt").write_text(token)
            done = node.cli("token", "whoami", "--token-file", "jwt", codes=[code])
            self.assertIn(text, done.stdout + done.stderr)
        self.assertEqual(node.grpc(largest).code(WHOAMI), "OK")
        self.assertEqual(node.post(largest, WHOAMI)[0], 200)
        self.assertIn("15000 bytes", node.post(too_large, WHOAMI)[1])
        self.assertRegex(node.beanstalk(largest).send("stats"), "^OK")
        self.assertEqual(node.beanstalk().put(f"oauth {too_large}"), "NOT_AUTHENTICATED")
        status, text = node.request("POST", "/auth/login", json.dumps({"token": largest}).encode(),
                                    {**JSON, "X-Holdfast-Console": "1"})
        self.assertEqual(status, 413)
        self.assertIn("cookie", text)


if __name__ == "__main__":
    overlap.main()
