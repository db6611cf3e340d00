"""The files of TLS: how they are created, and how a node judges them."""

import os
import unittest
from pathlib import Path

from tests.api.http.http_node import HOLDFAST
from tests.api.tls.tls_node import InFolder, TlsNode, holdfast, run, trusting
from tests.harness import process

MEMBER = "--initial-cluster 1=127.0.0.1:1,2=127.0.0.1:2"


def openssl(line: str) -> str:
    return run("openssl", *line.split())


def issue(name: str, options: str = "", key: str = "ec -pkeyopt group:P-256") -> None:
    openssl(f"req -x509 -nodes -newkey {key} -subj /CN={name.replace('/', '-')} "
            f"-keyout {name}.key -out {name}.pem {options}")


def pair(name: str) -> str:
    return f"--tls-cert {name}.pem --tls-key {name}.key"


class CreateTest(InFolder):
    def test_openssl_accepts_each_name_and_purpose(self) -> None:
        run(HOLDFAST, "cert", "create", "--node", "4=Q4.example.:7400, 10.0.0.4,5=[fd00::5]:7400,")
        for check in ("-verify_hostname q4.example -verify_ip 10.0.0.4 certs/node-4.pem",
                      "-verify_ip fd00::5 -purpose sslserver certs/node-5.pem",
                      "-purpose sslclient certs/node-1.pem certs/client-app.pem"):
            openssl(f"verify -x509_strict -CAfile certs/ca.pem {check}")
        self.assertEqual({key.stat().st_mode & 0o777 for key in Path().glob("*/*.key")}, {0o600})

    def test_renewal_keeps_the_ca_and_the_file_mode(self) -> None:
        key = Path("certs/node-1.key")
        key.chmod(0o640)
        before = {path: path.read_bytes() for path in Path("certs").iterdir()}
        self.assertIn("--replace", holdfast("cert create --client new --node 1", 1))
        holdfast("cert create --node 1 --replace")
        changed = {p.name for p in Path("certs").iterdir() if p.read_bytes() != before.get(p)}
        self.assertEqual(changed, {"node-1.key", "node-1.pem"})
        self.assertEqual(key.stat().st_mode & 0o777, 0o640)
        os.remove("certs/ca.key")
        self.assertIn("ca.key", holdfast("cert create --replace", 1))

    def test_renewal_keeps_the_names_unless_it_lists_others(self) -> None:
        def renew(node: str) -> str:
            return process.run(HOLDFAST, "cert", "create", "--replace", "--node", node).stderr

        def names() -> str:
            return openssl("x509 -in certs/node-4.pem -noout -ext subjectAltName")

        many = ",".join(f"q{number}.example" for number in range(30))
        holdfast(f"cert create --node 4=10.0.0.4,fd00::4,*.example,{many}")
        before = names()
        self.assertEqual(renew("3,4"), "")
        self.assertEqual(names(), before)
        self.assertIn("node-4.pem is no longer valid for 10.0.0.4. ",
                      renew(f"4=FD00:0::4,*.example,{many}"))
        self.assertNotIn("10.0.0.4", names())
        self.assertIn("valid only for localhost", renew("5"))

    def test_wrong_arguments_are_named(self) -> None:
        for flags, expected in {
            "--node host": "is not ID",
            "--node 0": "is not ID",
            "--node 4=10.0.0.256": "neither a host name",
            "--node 4=a,URI:holdfast://holdfast/node/1": "neither a host name",
            "--client ../x": "letters, digits",
            "--cluster other": "is for cluster holdfast",
            "--days 0": "--days",
        }.items():
            with self.subTest(flags):
                self.assertIn(expected, holdfast(f"cert create {flags}", 2))


class LoadTest(InFolder):
    def test_files_work_however_an_editor_saved_them(self) -> None:
        texts = {path: path.read_text() for path in Path("certs").iterdir()}
        for encoding, end in (("utf-8-sig", "\r\n"), ("utf-16", "\r\n"), ("ascii", " \n\n  ")):
            for path, text in texts.items():
                path.write_bytes(text.strip().replace("\n", end).encode(encoding))
            holdfast(f"serve --check --tls-dir certs/ {MEMBER}")

    def test_rsa_key_and_chain_from_another_tool_work_in_one_file(self) -> None:
        os.mkdir("own")
        signs = "-addext keyUsage=keyCertSign"
        issue("own/ca", signs)
        issue("middle", f"-CA own/ca.pem -CAkey own/ca.key {signs}")
        issue("leaf", "-CA middle.pem -CAkey middle.key -addext basicConstraints=CA:FALSE -addext "
              "subjectAltName=DNS:localhost,URI:holdfast://x/node/1", "rsa:2048")
        Path("all").write_text(run("cat", "leaf.key", "leaf.pem", "middle.pem"))
        holdfast(f"serve --check --tls-cert all --tls-key all --tls-client-ca own/ca.pem {MEMBER}")
        node = TlsNode(self, tls_dir=None, tls_cert="all", tls_key="all")
        node.client = trusting("own")
        self.assertTrue(node.presents("leaf.pem"))

    def test_each_mistake_is_named(self) -> None:
        issue("weak", key="rsa:1024")
        issue("plain")
        openssl("pkey -in plain.key -aes128 -passout pass:secret -out locked.key")
        openssl("x509 -in plain.pem -outform der -out der.pem")
        openssl("x509 -in plain.pem -key plain.key -days -1 -out old.pem")
        Path("cut.pem").write_text((Path("plain.pem").read_text() * 2)[:-100])
        os.mkfifo("pipe.pem")
        for flags, expected in {
            "--tls-cert plain.pem": "set both",
            "--tls-mode require": "need a certificate",
            "--http-tls-mode require": "needs a certificate",
            "--tls-mode on": "off, allow, prefer, require",
            "--tls-key=-----BEGIN": "not its content",
            "--tls-dir absent": "absent/node-1.pem.*No such file",
            "--tls-dir certs --peer-tls-mode off": "cannot be off",
            "--tls-dir certs --peer-tls-mode allow": "share the port",
            "--tls-cert plain.pem --tls-key weak.key": "does not belong",
            "--tls-cert plain.pem --tls-key locked.key": "passphrase",
            "--tls-cert der.pem --tls-key plain.key": "der.pem.* in PEM format",
            "--tls-cert cut.pem --tls-key plain.key": "certificate 2 .* damaged",
            "--tls-cert old.pem --tls-key plain.key": "expired on",
            pair("pipe"): "not a regular file",
            pair("weak"): "key too small",
            pair("certs/client-app"): "not for servers",
            f"{pair('plain')} --tls-client-auth required": "needs --tls-client-ca",
            f"{MEMBER} {pair('plain')}": "URI:holdfast://CLUSTER/node/1",
            f"{MEMBER} {pair('certs/node-2')}": "names node 2",
            f"{MEMBER} {pair('certs/node-1')}": "set --tls-client-ca",
            f"{MEMBER} --tls-dir certs --tls-client-ca plain.pem": "does not accept",
            f"{MEMBER} --http-tls-cert plain.pem --http-tls-key plain.key": "--peer-tls-cert",
            f"{MEMBER} --auth required": "needs TLS",
        }.items():
            with self.subTest(flags):
                self.assertRegex(holdfast(f"serve --check {flags}", 2), expected)


if __name__ == "__main__":
    unittest.main()
