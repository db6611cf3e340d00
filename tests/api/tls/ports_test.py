"""TLS on the ports of one node."""

import contextlib
import datetime
import os
import shutil
import signal
import socket
import ssl
import time
import unittest
from pathlib import Path

import grpc
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization

from tests.api.http.http_node import read_response
from tests.api.tls.tls_node import (
    InFolder,
    TlsNode,
    holdfast,
    is_served,
    issue_for_other_cluster,
    run,
    trusting,
)
from tests.harness.clock import SteppedClock
from tests.harness.wait import PATIENCE_S, wait_until


def report_status(node: TlsNode, identity: str, server_name: str = "localhost") -> str:
    """The status of a call that only members may make."""
    files = ["certs/ca.pem"] + ([f"{identity}.key", f"{identity}.pem"] if identity else [])
    credentials = grpc.ssl_channel_credentials(*(Path(file).read_bytes() for file in files))
    options = [("grpc.ssl_target_name_override", server_name), ("grpc.enable_http_proxy", 0)]
    with grpc.secure_channel(node.ports()["grpc"], credentials, options) as channel:
        method = channel.unary_unary("/holdfast.peer.v1.Report/GetReport")
        return str(method.future(b"", timeout=PATIENCE_S).code().name)


def reissue(name: str, lifetime_hours: int, hours_left: int) -> int:
    """Changes the dates of a certificate in certs/, and returns its expiry as Unix time."""
    path = Path(f"certs/{name}.pem")
    old = x509.load_pem_x509_certificate(path.read_bytes())
    expiry = int(time.time()) + hours_left * 3600
    end = datetime.datetime.fromtimestamp(expiry, datetime.UTC)
    builder = (x509.CertificateBuilder(old.issuer, old.subject, old.public_key(), old.serial_number,
                                       extensions=list(old.extensions))
               .not_valid_before(end - datetime.timedelta(hours=lifetime_hours))
               .not_valid_after(end))
    key = serialization.load_pem_private_key(Path("certs/ca.key").read_bytes(), None)
    path.write_bytes(builder.sign(key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM))
    return expiry


class ProtocolTest(InFolder):
    def test_job_crosses_all_protocols_and_plaintext_is_refused(self) -> None:
        node = TlsNode(self)
        node.wait_ready()
        node.text("enqueue default hello")
        worker = node.secure("beanstalk")
        worker.sendall(b"reserve\r\n")
        self.assertRegex(worker.recv(100), rb"RESERVED \d+ 5\r\nhello")
        url = f"https://{node.ports()['http']}/readyz"
        self.assertEqual(run("curl", "-sS", "--noproxy", "*", "--cacert", "certs/ca.pem", url),
                         "ok\n")

        self.assertEqual(read_response(node.send(b"GET /readyz HTTP/1.0\r\n\r\n")),
                         (400, b"this port requires TLS: use https://\n"))
        self.assertEqual(node.send(b"stats\r\n", "beanstalk").recv(100), b"TLS_REQUIRED\r\n")
        for _ in range(3):
            self.assertEqual(node.send(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "grpc").recv(9), b"")
        self.assertEqual(node.metrics()['holdfast_tls_refused_total{listener="grpc"}'], 3)

    def test_versions_and_ciphers_do_not_follow_the_machine(self) -> None:
        Path("cnf").write_text("openssl_conf=a\n[a]\nssl_conf=b\n[b]\nsystem_default=c\n[c]\n"
                               "MaxProtocol=TLSv1.2\n")
        node = TlsNode(self, prefix=["env", "OPENSSL_CONF=cnf"])
        client = trusting()
        client.set_alpn_protocols(["h2", "http/1.1"])
        for version in (ssl.TLSVersion.TLSv1_3, ssl.TLSVersion.TLSv1_2):
            client.minimum_version = client.maximum_version = version
            for port, protocol in {"grpc": "h2", "http": "http/1.1", "beanstalk": None}.items():
                self.assertEqual(node.secure(port, client).selected_alpn_protocol(), protocol)
            self.assertTrue(is_served(node.secure("beanstalk", client)))
        client.set_ciphers("ECDHE-ECDSA-AES128-SHA:@SECLEVEL=0")
        self.assertRaisesRegex(ssl.SSLError, "HANDSHAKE_FAILURE", node.secure, "http", client)
        with self.assertWarns(DeprecationWarning):
            client.minimum_version = client.maximum_version = ssl.TLSVersion.TLSv1_1
        self.assertRaisesRegex(ssl.SSLError, "PROTOCOL_VERSION", node.secure, "http", client)

    def test_replies_larger_than_the_socket_arrive_whole_before_close_notify(self) -> None:
        node = TlsNode(self)
        node.wait_ready()
        body = os.urandom(1_000_000)
        client = trusting()
        client.options &= ~ssl.OP_IGNORE_UNEXPECTED_EOF
        connection = node.secure("beanstalk", client)
        connection.sendall(b"put 0 0 60 %d\r\n%s\r\n" % (len(body), body))
        job = connection.recv(100).split()[1]
        connection.sendall(b"peek %s\r\n" % job * 12 + b"quit\r\n")
        self.assertTrue(is_served(node.secure("beanstalk")))
        with connection.makefile("rb") as replies:
            self.assertTrue(replies.read() == b"FOUND %s 1000000\r\n%s\r\n" % (job, body) * 12)

    def test_records_may_arrive_in_pieces_and_end_with_close_notify(self) -> None:
        node = TlsNode(self)
        node.wait_ready()
        connection = node.send(b"", "beanstalk")
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        incoming, outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        tls = trusting().wrap_bio(incoming, outgoing, server_hostname="localhost")
        for _ in range(100):
            with contextlib.suppress(ssl.SSLWantReadError):
                tls.do_handshake()
                break
            while outgoing.pending:
                connection.sendall(outgoing.read(1))
            incoming.write(connection.recv(9999))
        tls.write(b"put 0 0 60 1\r\nx\r\n")
        self.assertRaises(ssl.SSLWantReadError, tls.unwrap)
        connection.sendall(outgoing.read())
        with connection.makefile("rb") as replies:
            incoming.write(replies.read())
        self.assertRegex(tls.read(), b"INSERTED")

    def test_each_listener_has_its_settings(self) -> None:
        holdfast("cert create --dir web")
        node = TlsNode(self, http_tls_cert="web/node-1.pem", http_tls_key="web/node-1.key",
                       beanstalk_tls_mode="Allow")
        self.assertTrue(is_served(node.secure("beanstalk")))
        self.assertTrue(is_served(node.send(b"", "beanstalk")))
        node.client = trusting("web")
        node.await_metric('holdfast_tls_plaintext_connections_total{listener="beanstalk"}', 1)


class CertificateTest(InFolder):
    def test_required_client_certificate_must_come_from_the_ca(self) -> None:
        holdfast("cert create --dir foreign --client app")
        node = TlsNode(self, tls_client_auth="required")
        for identity in ("", "foreign/client-app", "certs/client-app"):
            connection = node.secure("beanstalk", trusting("certs", identity))
            self.assertEqual(is_served(connection), identity.startswith("certs"), identity)

    def test_only_member_certificates_reach_the_services_between_nodes(self) -> None:
        holdfast("cert create --dir foreign --node 2")
        holdfast("cert create --replace --node 1=node.holdfast.invalid")
        issue_for_other_cluster("other")
        node = TlsNode(self)
        self.assertEqual(report_status(node, "certs/node-2"), "OK")
        self.assertEqual(report_status(node, "foreign/node-2"), "UNAVAILABLE")
        for identity in ("", "certs/client-app", "other"):
            self.assertEqual(report_status(node, identity), "PERMISSION_DENIED", identity)
        # A CA for clients cannot appoint members.
        node.restart_with(grpc_tls_client_ca="foreign/ca.pem")
        self.assertEqual(report_status(node, "foreign/node-2"), "PERMISSION_DENIED")
        as_node = "node.holdfast.invalid"
        self.assertEqual(report_status(node, "foreign/node-2", as_node), "UNAVAILABLE")
        self.assertEqual(report_status(node, "certs/node-2", as_node), "OK")

    def test_reload_keeps_connections_and_the_last_good_certificate(self) -> None:
        node = TlsNode(self)
        node.wait_ready()
        kept = node.secure("beanstalk")
        self.assertNotIn("certificate", node.text("cluster status"))
        shutil.copytree("certs", "old")
        for part, reason in (("key", "does not belong"), ("pem", "names node 2")):
            shutil.copy(f"certs/node-2.{part}", f"certs/node-1.{part}")
            node.signal(signal.SIGHUP)
            self.await_warning(node, reason)
            self.assertTrue(node.presents("old/node-1.pem"))
        node.await_metric("holdfast_tls_reload_failed", 1)

        holdfast("cert create --replace --days 29")
        wait_until(lambda: node.presents("certs/node-1.pem"))
        for protocol in ("grpc", "http", "beanstalk"):
            self.assertTrue(node.presents("certs/node-1.pem", protocol))
        self.assertTrue(is_served(kept))
        node.await_metric("holdfast_tls_reload_failed", 0)
        series = 'holdfast_tls_certificate_expiry_timestamp_seconds{file="certs/node-1.pem"}'
        self.assertAlmostEqual(node.metrics()[series], time.time() + 29 * 86400, delta=3600)
        node.stop()

    def test_expiry_warning_follows_the_lifetime(self) -> None:
        node = TlsNode(self).wait_ready()
        series = 'holdfast_tls_certificate_warning_timestamp_seconds{file="certs/node-1.pem"}'
        day = 24
        for name, lifetime, left, notice in (
                ("node-1", day, 7, 2.4), ("node-1", day, 2, 2.4),
                ("node-1", 90 * day, 29 * day, 9 * day), ("ca", 3650 * day, 29 * day, 30 * day)):
            expiry = reissue(name, lifetime, left)
            node.signal(signal.SIGHUP)
            node.await_metric(series, expiry - round(notice * 3600))
            if left < notice:
                self.await_warning(node, f"{name}.pem' expires on")
                wait_until(lambda: node.events("tls_expiring"))
            else:
                wait_until(lambda: "expires on" not in node.text("cluster status"))

    def test_both_sides_name_an_expired_node_certificate(self) -> None:
        date = time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime(reissue("node-1", 240, -1)))
        clock = SteppedClock(".")
        clock.set(-12 * 3600)
        node = TlsNode(self, env=clock.env)
        node.ports()
        clock.set(0)
        for command in ("queue list", "health", "work mail --give-up 3s -- true"):
            printed = node.cli("--timeout", "3s", *command.split(), codes=[4]).stderr
            self.assertIn(f"the certificate of {node.address} expired on {date}: see", printed)
            self.assertNotRegex(printed, "Is a node running|Handshake failed")
        wait_until(lambda: f"expired on {date}, so new" in str(node.events("tls_expiring")))
        # Unlike gRPC, this client sends an alert, as other nodes do.
        self.assertRaises(ssl.SSLCertVerificationError, node.secure, "grpc")
        (refusal,) = wait_until(lambda: node.events("tls_refused"))
        self.assertIn("this node's certificate has expired", refusal["message"])
        self.assertIn(f"expired on {date}: see", holdfast("serve --check --tls-dir certs", 2))
        holdfast("cert create --node 1 --replace")
        wait_until(lambda: node.events("tls_reloaded"))
        node.text("enqueue mail hello")

    def test_command_line_names_its_own_unusable_certificates(self) -> None:
        holdfast("cert create --dir other --client app")
        shutil.copy("certs/ca.pem", "valid.pem")
        reissue("client-app", 240, -1)
        reissue("ca", 240, -1)
        os.rename("certs/ca.pem", "expired.pem")
        os.rename("valid.pem", "certs/ca.pem")
        node = TlsNode(self).wait_ready()
        client = "--ca certs/ca.pem --cert {0}/client-app.pem --key {0}/client-app.key".format
        for flags, expected in {
            client("certs"): "the certificate in --cert expired on",
            client("other"): "the node rejected the TLS handshake: tlsv1 alert unknown ca",
            "--ca expired.pem": "the CA certificate in --ca expired on",
            "--ca other/ca.pem": "could not be verified: check that --ca",
        }.items():
            printed = holdfast(f"queue list --timeout 3s --endpoint {node.address} {flags}", 4)
            self.assertIn(expected, printed)
            self.assertEqual(len(printed.splitlines()), 2, printed)

    def test_reload_warns_of_a_dropped_name(self) -> None:
        holdfast("cert create --node 1=q1.example,10.0.0.1 --replace")
        node = TlsNode(self).wait_ready()
        holdfast("cert create --node 1=q1.example --replace")
        (event,) = wait_until(lambda: node.events("tls_reloaded"))
        self.assertRegex(event["message"], r"no longer valid for 10\.0\.0\.1$")
        self.assertIn("not valid for this address",
                      node.text("queue list --timeout 3s --server-name 10.0.0.1", 4))

    def await_warning(self, node: TlsNode, text: str) -> None:
        wait_until(lambda: text in node.text("cluster status"))

    def test_only_plaintext_beyond_loopback_causes_a_warning(self) -> None:
        node = TlsNode(self, listen_beanstalk="0.0.0.0:0", tls_mode="prefer", auth="optional")
        node.wait_ready()
        self.assertRegex(node.text("cluster status"), r"0\.0\.0\.0:\d+ .*plaintext")
        node.restart_with(tls_mode="require")
        node.wait_ready()
        self.assertNotIn("plaintext", node.text("cluster status"))
        self.assertEqual(len(node.events("plaintext_listener")), 1)


if __name__ == "__main__":
    unittest.main()
