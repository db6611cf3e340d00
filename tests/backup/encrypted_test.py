"""Encrypted backups as an operator uses them.

    encrypted_test.py HOLDFAST [CLASS]
"""

import json
import os
import pathlib
import subprocess
import sys
import unittest
from unittest import mock

from tests.api.contract.calls import Caller
from tests.api.contract.stubs import v1
from tests.backup.frames import join, split
from tests.backup.lab import Lab, add_samples
from tests.harness import overlap
from tests.harness.cluster import member_settings
from tests.harness.ports import ANY_PORT
from tests.harness.process import ProcessFailed
from tests.harness.wait import PATIENCE_S, wait_until

BINARY = os.path.abspath(sys.argv.pop(1))
TESTDATA = pathlib.Path("server/services/backup/testdata").absolute()
RECORDED = TESTDATA / "corpus/format2.hfb"
KEY = (TESTDATA / "format2.key").read_text().split()[-1]
KEY_ID = "422d88dba5b828a2"
FLAG = "--backup-key-file"
WITH_KEY = (FLAG, TESTDATA / "format2.key")


class Case(unittest.TestCase):
    def setUp(self):
        self.lab = self.enterContext(Lab(BINARY))

    def source(self, *flags):
        server = self.lab.start("source", "--shards", "2", *flags).wait_ready()
        add_samples(server, "mail")
        return server

    def new_key(self, name):
        """Returns the key's id."""
        key = self.lab.ask("backup", "key")
        (self.lab.folder / name).write_text(key["key"] + "\n")
        return key["key_id"]

    def refused(self, *words, code=1, stdin=b""):
        output, error = self.lab.run(*words, code=code, stdin=stdin)
        self.assertNotIn(KEY[6:20], output.decode() + error)
        return error

    def shell(self, script, *words):
        return subprocess.run(["bash", "-c", script, BINARY, *map(str, words)], cwd=self.lab.folder,
                              capture_output=True, text=True, timeout=PATIENCE_S, check=False)


class Keys(Case):
    def test_new_keys_differ_and_a_readable_file_gets_a_warning(self):
        keys = set()
        for mask, warns in (("077", False), ("027", True), ("022", True)):
            done = self.shell('umask $1; "$0" backup key > $1.key', mask)
            self.assertEqual((done.returncode, "chmod 600" in done.stderr), (0, warns))
            key = (self.lab.folder / f"{mask}.key").read_text()
            self.assertRegex(key, r"\Ahfbk1:[A-Za-z0-9+/]{43}=\n\Z")
            self.assertNotIn(key[6:20], done.stderr)
            keys.add(key)
        self.assertEqual(len(keys), 3)
        self.assertNotIn("warning", self.lab.run("backup", "key")[1])
        full = self.shell('"$0" backup key > /dev/full')
        self.assertEqual(full.returncode, 1)
        self.assertIn("cannot write the key", full.stderr)

    def test_key_file_is_read_however_it_was_saved(self):
        other = self.lab.ask("backup", "key")["key"]
        text = f"# Zoë's keys 上\n\n  {other}\t# new\n\n{KEY} \n"
        marked = "\ufeff" + text.replace("\n", "\r\n")
        for saved in (KEY.encode(), text.encode(), text.replace("\n", "\r").encode(),
                      f"\n# mixed ends\r{KEY}\n".encode(), text.encode("latin-1", "replace"),
                      marked.encode(), marked.encode("utf-16-le"), marked.encode("utf-16-be"),
                      f"\ufeff{other}\n\ufeff{KEY}\n".encode()):
            with self.subTest(saved):
                self.lab.run("backup", "verify", RECORDED, FLAG, "/dev/stdin", stdin=saved)

    def test_unusable_key_file_is_explained_and_never_quoted(self):
        create = ("backup", "create", "backup", "--endpoint", self.source().address, FLAG)
        for saved, why in (
                ("", "has no key"), (f"\n# {KEY}\n", "has no key"),
                (KEY[:-1], "line 1 has an incomplete"), (f"{KEY}\n{KEY[:30]}", "line 2 has an inc"),
                (KEY + KEY, "line of its own"), (KEY[:-2] + "9=", "changed key"),
                (KEY[:-1] + "A", "changed key"), (KEY[6:], "line 1 is not a key"),
                (f'"{KEY}"', "line 1 is not a key"), ("\0".join(KEY), "save the file as UTF-8"),
                (f"{KEY}\n" * 1290, "larger than 64")):
            with self.subTest(saved[:120]):
                (self.lab.folder / "keys").write_text(saved)
                self.assertIn(why, self.refused(*create, "keys", code=2))
        for path, why in (("", "it is empty"), ("missing", "No such file"), (".", "a directory"),
                          (KEY, "not the key")):
            self.assertIn(why, self.refused(*create, path, code=2))
        failed = self.shell('"$0" "$@" <(false)', *create)
        self.assertEqual(failed.returncode, 2)
        self.assertIn("check that command", failed.stderr)
        self.assertFalse((self.lab.folder / "backup").exists())

    def test_missing_key_wrong_key_and_damage_differ(self):
        restore = ("backup", "restore", "-", "--data-dir", "new")
        stream = RECORDED.read_bytes()
        other_id = self.new_key("other")
        self.assertRegex(self.refused(*restore, stdin=stream), f"no key was given.* {KEY_ID} ")
        self.assertRegex(self.refused(*restore, FLAG, "other", "--allow-plain", stdin=stream),
                         f"wrong key.* needs the key {KEY_ID}.* has only {other_id}")
        self.assertFalse((self.lab.folder / "new").exists())

        *frames, trailer = split(stream)
        forged = trailer.with_body(trailer.body[:-1] + bytes([trailer.body[-1] ^ 1]))
        self.assertIn(f"damaged in bytes {len(join(frames))} to {len(stream) - 1}: authentication",
                      self.refused(*restore, *WITH_KEY, stdin=join([*frames, forged])))
        with self.assertRaisesRegex(ProcessFailed, "run holdfast backup restore again"):
            self.lab.start("new").wait_ready()
        self.lab.run(*restore, *WITH_KEY, stdin=stream)
        self.assertEqual(len(self.lab.start("new").wait_ready().jobs("mail")), 4)

    def test_show_without_a_key_prints_the_unverified_header(self):
        whole = self.lab.ask("backup", "show", RECORDED, *WITH_KEY)
        header = self.lab.ask("backup", "show", RECORDED)
        self.assertTrue(header.pop("unverified"))
        self.assertEqual((header["format"], header["key_id"]), (2, KEY_ID))
        self.assertLess(header.items(), whole.items())
        self.assertFalse({"jobs", "digest"} & set(header) or "unverified" in whole)
        self.assertRegex(self.lab.run("backup", "show", RECORDED)[0].decode(),
                         f"(?s)key +{KEY_ID}\n.*unverified")
        self.assertIn("no key was given", self.refused("backup", "show", RECORDED, "--queues"))


class OneNode(Case):
    def test_directory_and_stream_restore_the_same_contents(self):
        old = self.source()
        old.enqueue("large", {"body": b"0123456789" * 100_000}, {"body": os.urandom(600_000)})
        plain = self.lab.back_up(old, "plain")
        backup = self.lab.back_up(old, "backup", *WITH_KEY)
        self.assertEqual((plain["format"], "key_id" in plain), (1, False))
        self.assertEqual((backup["format"], backup["digest"]), (2, plain["digest"]))
        stream = b"".join(map(pathlib.Path.read_bytes, sorted(self.lab.folder.glob("backup/*"))))
        self.assertLess(len(stream), 700_000)
        for command in ("show", "verify"):
            self.assertEqual(self.lab.ask("backup", command, "backup", *WITH_KEY), backup)
            self.assertEqual(self.lab.ask("backup", command, "-", *WITH_KEY, stdin=stream), backup)
        new = self.lab.restore("backup", "new", *WITH_KEY)
        self.assertTrue(list(new.contents()) == list(old.contents()))

    def test_failed_write_fails_the_backup(self):
        server = self.source()
        server.enqueue("large", {"body": os.urandom(900_000)})
        done = self.shell('trap "" XFSZ; ulimit -f 300; "$0" "$@"', "backup", "create", "kept",
                          "--keep", 1, "--endpoint", server.address, *WITH_KEY,
                          "--timeout", PATIENCE_S)
        self.assertEqual(done.returncode, 1)
        self.assertIn("File too large", done.stderr)
        self.assertEqual(os.listdir(self.lab.folder / "kept"), [])

    def test_variable_gives_the_key_and_the_flag_overrides_it(self):
        server = self.source()
        in_variable = self.new_key("variable")
        with mock.patch.dict(os.environ, HOLDFAST_BACKUP_KEY_FILE="variable"):
            self.assertEqual(self.lab.back_up(server, "one")["key_id"], in_variable)
            self.assertEqual(self.lab.back_up(server, "two", *WITH_KEY)["key_id"], KEY_ID)
            for command in (("verify",), ("show",), ("restore", "--data-dir", "new")):
                self.assertIn("wrong key", self.refused("backup", *command, "two"))
                self.assertEqual(self.lab.ask("backup", *command, "one")["jobs"], 6)
            self.assertEqual(self.lab.ask("backup", "verify", "two", *WITH_KEY)["jobs"], 6)

    def test_mistaken_variable_or_flag_gives_no_plain_backup_and_prints_no_key(self):
        create = ("backup", "create", "one", "--endpoint", self.source().address)
        for name, value in (("HOLDFAST_BACKUP_KEY_FILE", ""), ("HOLDFAST_BACKUP_KEY", KEY)):
            with mock.patch.dict(os.environ, {name: value}):
                self.assertIn(f"{name} is ", self.shell('"$0" "$@"', *create).stderr)
        secret = KEY.strip().removeprefix("hfbk1:")
        for words in ((*create, "--backup-key", KEY.strip()), (*create, FLAG, secret),
                      ("cluster", "recover", "--dry-run", KEY.strip())):
            done = self.shell('"$0" "$@"', *words)
            self.assertEqual(done.returncode, 2)
            self.assertNotIn(secret, done.stderr)
        self.assertFalse((self.lab.folder / "one").exists())

    def test_plain_backup_after_an_encrypted_one_gets_a_warning(self) -> None:
        create = ("backup", "create", "kept", "--keep", 2, "--endpoint", self.source().address,
                  "--timeout", PATIENCE_S)
        self.assertEqual(["not encrypted" in self.lab.run(*create, *key)[1]
                          for key in ((), WITH_KEY, WITH_KEY, ())], [False, False, False, True])

    def test_rotation_and_keep_need_no_old_key(self):
        server = self.source()

        def keep(*flags):
            return self.lab.back_up(server, "kept", "--keep", "2", *flags)

        keep()
        first = keep(*WITH_KEY)
        new_id = self.new_key("new")
        both = self.lab.folder / "both"
        both.write_text((self.lab.folder / "new").read_text() + KEY)
        second = keep(FLAG, both)
        self.assertEqual((first["key_id"], second["key_id"]), (KEY_ID, new_id))
        for backup in (first, second):
            self.lab.run("backup", "verify", backup["path"], FLAG, both)
        third = keep(FLAG, "new")
        self.assertCountEqual(self.lab.folder.glob("kept/*"),
                              [self.lab.folder / each["path"] for each in (second, third)])

    def test_backup_is_recorded_by_create_and_by_verify_with_the_key(self):
        server = self.source("--listen-http", ANY_PORT)
        self.lab.back_up(server, "backup", *WITH_KEY, "--no-record")
        record = ("backup", "verify", "backup", "--record", "--endpoint", server.address)
        self.assertIn("no key was given", self.refused(*record))
        self.assertEqual(server.last_backup(), 0)
        self.lab.run(*record, *WITH_KEY)
        wait_until(server.last_backup)
        other = self.lab.start("other", "--listen-http", ANY_PORT).wait_ready()
        self.lab.back_up(other, "second", *WITH_KEY)
        wait_until(other.last_backup)

    def test_single_queues_restore_with_a_key_from_a_pipe(self):
        server = self.lab.start("new").wait_ready()
        restore = ("backup", "restore", RECORDED, "--queue", "mail", "--endpoint", server.address)
        self.assertIn("no key was given", self.refused(*restore))
        self.assertEqual(len(server.call("ListQueues").queues), 0)
        done = self.shell(f'"$0" "$@" --format json {FLAG} <(echo {KEY})', *restore)
        self.assertEqual(json.loads(done.stdout)["restored"], 6, done.stderr)
        self.assertEqual(len(server.jobs("mail")), 4)


class Cluster(Case):
    def test_three_nodes_restore_and_a_shard_recovers(self):
        lab, members = self.lab, member_settings(3)
        for member in members:
            restore = ("backup", "restore", RECORDED, "--data-dir", f"node{member['node_id']}",
                       "--node-id", member["node_id"], "--replicas", 3,
                       "--initial-cluster", member["initial_cluster"])
            self.assertIn("no key was given", self.refused(*restore))
            lab.run(*restore, *WITH_KEY)
        nodes = [lab.start(f"node{member['node_id']}", **member) for member in members]
        first, *_ = [node.wait_ready() for node in nodes]
        first.cli("cluster", "placement", "--wait", "--wait-timeout", PATIENCE_S)
        caller = Caller([first])
        self.assertEqual(len(caller.jobs("mail", v1.JOB_STATE_READY)), 4)
        lab.back_up(first, "sealed", *WITH_KEY)
        lab.back_up(first, "plain")
        shard = caller.add("mail", body=b"after the backups") % 2
        for node in nodes:
            node.kill()

        recover = ("cluster", "recover", "--unsafe", "--data-dir", first.data, "--grace", 0)
        mail = (*recover, "--shard", shard, "--backup")
        self.new_key("other")
        self.assertIn("no key was given", self.refused(*mail, "sealed"))
        self.assertIn("wrong key", self.refused(*mail, "sealed", FLAG, "other"))
        with mock.patch.dict(os.environ, HOLDFAST_BACKUP_KEY_FILE=str(WITH_KEY[1])):
            self.assertIn("--allow-plain", self.refused(*mail, "plain"))
            lab.run("cluster", "recover", "--dry-run", "--data-dir", first.data)
            lab.run(*recover, "--shard", 1 - shard, "--backup", "plain", "--allow-plain")
        lab.run(*mail, "sealed", FLAG, "/dev/stdin", stdin=KEY.encode())
        first.start().wait_ready()
        self.assertEqual(len(caller.jobs("mail", v1.JOB_STATE_READY)), 4)


if __name__ == "__main__":
    overlap.main()
