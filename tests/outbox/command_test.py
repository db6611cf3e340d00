"""The commands and settings of holdfast-relay."""

import pathlib
import socket
from concurrent.futures import ThreadPoolExecutor

from holdfast_queue.outbox import Outbox

from tests.harness import ports
from tests.harness.process import Process, run
from tests.harness.wait import PATIENCE_S
from tests.outbox.case import RELAY, Case, postgres
from tools.packaging.relay import components


class Command(Case):
    def test_printed_schema_works_under_another_name(self):
        self.db.execute('CREATE SCHEMA "user"')
        self.db.execute(self.command("schema", "--table", "user.order").stdout)
        self.relay("--table= user.order", "--poll=1h")
        for n in range(3):
            Outbox("user.order").enqueue(self.db, self.queue, n)
            self.drain(table='"user"."order"')
        self.assertEqual(self.data(), [0, 1, 2])

    def test_migrations_can_run_at_once(self):
        with ThreadPoolExecutor(4) as pool:
            list(pool.map(lambda _: self.command("--table=jobs", "migrate"), range(4)))
        self.assertEqual(self.column("SELECT count(*) FROM jobs_status"), [0])

    def test_migrate_restores_whatever_a_schema_tool_has_dropped(self):
        self.db.execute(f"CREATE SCHEMA {self.queue}")
        drops = ["TABLE {0}, {0}_claims", "TABLE {0}", "TABLE {0}_claims", "VIEW {0}_status"]
        for table in ("holdfast_outbox", f"{self.queue}.jobs"):
            self.command("migrate", "--table", table)
            for drop in drops:
                self.db.execute(f"DROP {drop.format(table)} CASCADE")
                self.command("migrate", "--table", table)
                self.command("status", "--table", table)
                relay = self.relay("--table", table, "--poll=1h")
                Outbox(table).enqueue(self.db, self.queue, drop)
                self.drain(table=table)
                relay.stop()
        self.assertEqual(self.data(), drops * 2)

    def test_migrate_neither_restores_the_trigger_nor_adopts_another_table(self):
        self.db.execute("DROP TRIGGER holdfast_outbox_wake ON holdfast_outbox; "
                        "DROP VIEW holdfast_outbox_status; CREATE TABLE jobs (title text)")
        self.command("migrate")
        triggers = "SELECT tgname FROM pg_trigger WHERE tgrelid = 'holdfast_outbox'::regclass"
        self.assertEqual(self.column(triggers), [])
        self.command("migrate", "--table=jobs", codes=(1,))
        self.assertEqual(self.column("SELECT to_regclass('jobs_claims')"), [None])

    def test_errors_name_the_cause_and_hide_the_password(self):
        password = postgres().password
        for arguments, code, text in [
            (["--table=missing"], 1, "holdfast-relay migrate"),
            (["--table=a;b"], 2, "SCHEMA.NAME"),
            (["--poll=5"], 2, "unit"),
            (["--listen-http=7490"], 2, "HOST:PORT"),
            (["--listen-http", self.node.address], 1, "could not open --listen-http"),
            ([self.url], 2, "command"),
            (["--database="], 1, "DATABASE_URL"),
            (["--database", self.url + "x"], 1, "does not exist"),
            (["--database", self.url.replace("@", "x@")], 1, "authentication failed"),
            (["--database", self.url.replace("@", "%@")], 1, "percent-encode"),
            (["--token-file=missing"], 1, "--token-file"),
            (["--token-file", __file__], 1, "one token"),
            (["--cert", __file__], 1, "together"),
            (["--ca", __file__], 1, "PEM"),
            (["--database", self.url + ";password=" + password], 1, "percent-encode"),
            (["--database", self.url + "?socketFactory=a.B"], 1, "support socketfactory"),
            (["--help"], 0, "--database"),
            (["--version", "--database="], 0, "holdfast-relay 0."),
        ]:
            with self.subTest(text):
                done = self.command(*arguments, codes=[code])
                self.assertIn(text, done.stdout + done.stderr)
                self.assertNotIn(password, done.stdout + done.stderr)

    def test_packages_list_the_modules_that_go_lists(self):
        first, *rows = map(str.split, run("tools/go", "version", "-m", RELAY).stdout.splitlines())
        modules = {row[1]: row[2] for row in rows if row[0] == "dep"}
        self.assertIn("github.com/jackc/pgx/v5", modules)
        self.assertEqual({one["name"]: one["version"] for one in components(pathlib.Path(RELAY))},
                         modules | {"stdlib": first[1].replace("go", "v")})

    def test_relay_waits_for_its_database(self):
        self.url = self.url.replace(f":{postgres().port}/", f":{ports.reserve_port()}/")
        relay = self.relay("--log-format=json")
        relay.wait_until(lambda: '"msg":"reading the outbox table failed' in relay.log_tail())
        relay.stop()
        self.assertNotIn(postgres().password, relay.log.read_text())

    def test_each_setting_that_asks_for_tls_begins_a_handshake(self):
        self.add(1)
        for flags, env in [(["--tls"], {}), (["--ca="], {}), (["--server-name", ""], {}),
                           (["--cert=", "--key="], {}), ([], {"HOLDFAST_USE_TLS": "True"})]:
            with self.subTest(flags), socket.create_server((ports.HOST, 0)) as server:
                server.settimeout(PATIENCE_S)
                self.db.execute("DELETE FROM holdfast_outbox_claims")
                endpoint = f"--endpoint={ports.HOST}:{server.getsockname()[1]}"
                with (Process([RELAY, endpoint, *flags], env=self.env | env),
                      server.accept()[0] as peer):
                    self.assertEqual(peer.recv(2, socket.MSG_WAITALL), b"\x16\x03")

    def test_urls_of_other_tools(self):
        self.add(1)
        for url in (f'"{self.url}"', f"jdbc:{self.url}?currentSchema=public&gssencmode=disable",
                    f"jdbc:{self.url}?ApplicationName=shop&prepareThreshold=0&ssl=false"
                    "&connectTimeout=10&targetServerType=primary&stringtype=unspecified",
                    self.url + "?schema=public&pgbouncer=true&connection_limit=1&keepalives=1"):
            self.assertIn(self.queue, self.command("status", "--database", url).stdout)
        self.db.execute('CREATE SCHEMA "Shop"')
        self.command("migrate", "--database", self.url + "?schema=Shop")
        self.assertEqual(self.column('SELECT count(*) FROM "Shop".holdfast_outbox'), [0])
