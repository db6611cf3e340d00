"""Operators learn of tokens that expire or protect nothing, and expired tokens take no room."""

import concurrent.futures

from tests.api.http.http_node import Node
from tests.api.security.secured import SecuredNode
from tests.api.tls.tls_node import InFolder
from tests.harness import overlap
from tests.harness.cluster import member_settings
from tests.harness.wait import wait_until

WHOAMI, CREATE = "Tokens/GetIdentity", "Tokens/CreateToken"


class Expiry(InFolder):
    def test_monitors_see_each_nodes_rejected_token_until_it_is_revoked(self) -> None:
        nodes = [SecuredNode(self, **each) for each in member_settings(3)]
        first = nodes[0].with_admin()
        monitor, tenant = first.token("m", "monitor"), first.token("t", "inspect:*")
        shop, mailer, _ = (first.token(name, "enqueue:a", lifetime="1s")
                           for name in ("shop", "mailer", "unused"))

        def problems(token: str = monitor) -> str:
            return str(first.grpc(token).call("Manage/GetOverview").get("problems"))

        def are_named() -> bool:
            nodes[1].post(shop, WHOAMI)
            nodes[2].beanstalk().put(f"oauth {mailer}")
            return problems().count("expired while in use") == 2

        wait_until(are_named)
        status = first.text("cluster status", token=monitor)
        self.assertIn("the token 'shop' expired", status)
        self.assertIn("the token 'mailer' expired", status)
        self.assertNotIn("unused", status)
        self.assertNotRegex(problems(tenant), "shop|mailer")
        for name in "shop", "mailer":
            first.admin.call("Tokens/RevokeToken", name=name)
        wait_until(lambda: "token_expiring" not in problems())

    def test_worker_blames_its_expired_token_and_not_the_node(self) -> None:
        node = SecuredNode(self).with_admin()
        token = node.token("w", "work:q", lifetime="3s")
        said = node.cli("work", "q", "--ca", "certs/ca.pem", "--", "true",
                        env={"HOLDFAST_TOKEN": token}, codes=[1]).stderr
        self.assertIn("expired", said)
        self.assertNotIn("does not answer", said)

    def test_only_expired_tokens_make_room_at_the_limit(self) -> None:
        node = SecuredNode(self, auth="optional").with_admin()

        def create(name: object) -> str:
            return node.admin.code(CREATE, name=str(name), allow=["monitor"])

        old = [node.grpc(node.token(f"old{n}", "monitor", lifetime="1s")) for n in range(2)]
        with concurrent.futures.ThreadPoolExecutor(100) as pool:
            self.assertEqual(set(pool.map(create, range(4997))), {"OK"})
        wait_until(lambda: old[1].code(WHOAMI) != "OK")
        self.assertEqual(create("a"), "OK")
        self.assertIn("unknown", node.post(old[0].token, WHOAMI)[1])
        self.assertIn("expired", node.post(old[1].token, WHOAMI)[1])
        self.assertEqual([create("b"), create("c")], ["OK", "INVALID_ARGUMENT"])
        self.assertEqual(node.grpc().code(CREATE, name="first"), "UNAUTHENTICATED")

    def test_creating_a_token_warns_unless_tokens_are_required(self) -> None:
        for mode in "optional", "required":
            node = Node(self, auth=mode)
            node.wait_ready()
            done = node.cli("token", "create", "admin", "--data-dir", node.data)
            self.assertRegex(done.stdout, r"\Ahf_\S+\n\Z")
            self.assertEqual("does not require tokens" in done.stderr, mode == "optional")


if __name__ == "__main__":
    overlap.main()
