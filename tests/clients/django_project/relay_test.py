"""`manage.py holdfast_relay` gives the relay the project's database and cluster."""

import os
import pathlib
import signal

from project_case import INSERT, ProjectTest
from psycopg import sql

from tests.clients.cluster import Cluster

PASSWORD = " p@ss'w\"o\\rd=:/?#&%$ é\\"


class RelayTest(ProjectTest):
    def test_it_relays_with_the_projects_secrets_and_shows_none(self):
        cluster = self.enterContext(
            Cluster(os.environ["HOLDFAST_BINARY"], nodes=1, tls=True, auth=True))
        token = cluster.create_token("relay", "enqueue:*,inspect:*")
        ca = pathlib.Path(cluster.environment["HOLDFAST_CA"]).read_text()
        role = self.create_role()
        self.sql(f"ALTER USER {role} PASSWORD {sql.quote(PASSWORD)}")
        self.sql('CREATE SCHEMA shop; CREATE ROLE "relay@shop";'
                 f'GRANT ALL ON SCHEMA shop TO "relay@shop"; GRANT "relay@shop" TO {role};'
                 f"ALTER USER {role} NOINHERIT")
        options = {"assume_role": "relay@shop", "options": "-c search_path=shop", "keepalives": 1,
                   "sslmode": "prefer", "isolation_level": 4, "server_side_binding": True}
        database = self.database(USER=role, PASSWORD=PASSWORD, OPTIONS=options)
        self.configure({"default": database}, ENDPOINTS=[cluster.endpoints], TOKEN=token,
                       TLS={"ca": ca}, OUTBOX_TABLE="jobs")
        self.manage("migrate")
        self.sql(INSERT.replace("holdfast_outbox", "shop.jobs"))

        self.env |= {"HOLDFAST_TOKEN_FILE": "missing", "HOLDFAST_SERVER_NAME": "wrong"}
        relay = self.start("holdfast_relay", "--listen-http=127.0.0.1:0", "--log-format=json")
        relay.wait_until(lambda: self.sql("SELECT count(*) FROM shop.jobs") == [0])
        self.assertEqual(cluster.ask("queue", "get", "kept")["counts"]["ready"], 1)
        shown = pathlib.Path(f"/proc/{relay.pid}/cmdline").read_text()
        self.assertIn("holdfast-relay\0run\0", shown)
        relay.signal(signal.SIGINT)
        self.assertEqual(relay.wait(), 0)
        self.assertRegex(relay.log_tail(), '(?s)"msg":"serving metrics.*"msg":"relay stopped"')
        for secret in (token, "p@ss"):
            self.assertNotIn(secret, shown + relay.log_tail())

    def test_sockets_services_and_other_aliases_reach_the_database(self):
        self.run_relay("migrate")
        self.sql(INSERT)
        usual = self.database()
        self.write("services", "[shop]\nhost={HOST}\nport={PORT}\ndbname={NAME}\nuser={USER}\n"
                   .format(**usual))
        self.write("passwords", f"*:*:*:test:{self.postgres.password}\n")
        self.env["PGSERVICEFILE"] = str(self.folder / "services")
        service = {"service": "shop", "passfile": str(self.folder / "passwords")}
        self.configure({
            "default": self.database(HOST=str(self.postgres.folder), PORT=self.postgres.port),
            "service": {"ENGINE": usual["ENGINE"], "OPTIONS": service},
            "address": self.database(HOST="", OPTIONS={"hostaddr": usual["HOST"]}),
        })
        for flags in ([], ["--database=service"], ["--database=address"]):
            self.assertRegex(self.manage("holdfast_relay", "status", *flags), r"kept +1 ")

    def test_errors_name_the_cause_and_set_the_exit_code(self):
        self.write("services", "")
        self.env["PGSERVICEFILE"] = str(self.folder / "services")
        self.configure({"default": self.database(),
                        "tls": self.database(OPTIONS={"sslmode": "require"}),
                        "service": self.database(OPTIONS={"service": "typo"}),
                        "revoked": self.database(OPTIONS={"sslcrl": "list.pem"})})
        for flags, code, text in (([], 1, "does not exist"), (["--poll=5"], 2, "unit"),
                                  (["status", "--database=tls"], 1, "refused TLS"),
                                  (["--database=service"], 1, "PGSERVICEFILE"),
                                  (["--database=revoked"], 1, "support sslcrl"),
                                  (["--database", self.url], 1, "not the alias")):
            output = self.manage("holdfast_relay", *flags, code=code)
            self.assertIn(text, output)
            self.assertNotIn(self.postgres.password, output)
        self.configure(OUTBOX_DATABASE="")
        self.assertIn("no OUTBOX_DATABASE", self.manage("holdfast_relay", code=1))
        self.configure(more="TASKS['default']['OPTIONS']['TOKEN'] = lambda: 'secret'")
        self.assertIn("pass --token-file", self.manage("holdfast_relay", code=1))
        self.assertIn("read --token-file", self.manage("holdfast_relay", "--token-file=x", code=1))
        self.env["PATH"] = str(self.folder)
        self.assertIn("install the package holdfast-server",
                      self.manage("holdfast_relay", "--token-file=x", code=1))
