"""Turns the configurations of docs/proxies.md into files and commands for a test."""

import dataclasses
import pathlib
import re
from collections.abc import Mapping

NODES = (1, 2, 3)
NODE_PORTS = (7400, 7480, 11300)
_PAGE = pathlib.Path("docs/proxies.md").read_text(encoding="utf-8")
# The text that the page tells readers to remove if the nodes' HTTP ports have no TLS.
_HTTP_TLS = {
    "haproxy": r"default-server ssl .*internal\n",
    "nginx": r"(?<=proxy_pass http)s",
    "traefik": r"(?<=scheme: http)s|s(?=://.*:7480)",
    "envoy": r"transport_socket: \*node_tls|health_checks:[^*]*?(?=load_assignment:\s+\S+ grpc)",
}


@dataclasses.dataclass(frozen=True)
class Site:
    """Where a proxy runs. The keys are the page's ports. Node N has the host 127.0.0.N."""

    folder: pathlib.Path
    certs: pathlib.Path
    listeners: Mapping[int, str]
    node_ports: Mapping[int, int]

    def localize(self, text: str) -> str:
        addresses = {("10.0.0.9", port): address for port, address in self.listeners.items()}
        addresses |= {(f"10.0.0.{node}", port): f"127.0.0.{node}:{actual}"
                      for node in NODES for port, actual in self.node_ports.items()}
        # Any other address is a KeyError, so the proxy never leaves loopback.
        text = re.sub(r"(?<=[ /])([\w.*-]*)(:|, port_value: )(\d+)",
                      lambda match: addresses[match[1], int(match[3])].replace(":", match[2]), text)
        text = re.sub(r"( port: |{port_value: )(\d+)",
                      lambda match: f"{match[1]}{self.node_ports[int(match[2])]}", text)
        text = re.sub(r"(?m)^ *(user|group) .*", "", text)  # only root can change them
        text = text.replace("/etc/traefik", str(self.folder))
        return text.replace("/etc/holdfast", str(self.certs))

    def write(self, name: str, text: str) -> pathlib.Path:
        path = self.folder / name
        path.write_text(self.localize(text))
        return path


def blocks(heading: str) -> list[str]:
    (section,) = re.findall(rf"(?is)\n## {heading}\n(.*?)\n## ", _PAGE)
    return re.findall(r"(?s)```\w+\n(.*?)```", section)


def install(program: str, site: Site, *, plain_http: bool) -> list[object]:
    """Writes the program's configuration, and returns the command that runs it."""
    *settings, text = blocks(program)
    if plain_http:
        text, changes = re.subn(_HTTP_TLS[program], "", text)
        assert changes
    if program == "haproxy":
        return [program, "-db", "-n", 200, "-f", site.write("haproxy.cfg", text)]
    if program == "envoy":
        # Each thread has its own round robin, and the tests count on a single one.
        return [program, "--concurrency", 1, "--disable-hot-restart", "--log-level", "warning",
                "-c", site.write("envoy.yaml", text)]
    if program == "traefik":
        site.write("holdfast.yml", text)
        offline = "global: {checkNewVersion: false, sendAnonymousUsage: false}\n"
        return [program, "--configFile", site.write("traefik.yml", offline + settings[0])]
    paths = "".join(f"{kind}_temp_path {site.folder}/{kind};"
                    for kind in ("client_body", "proxy", "fastcgi", "scgi", "uwsgi"))
    text = text.replace("\nhttp {", "\nhttp { access_log off;" + paths)
    # Root would give its folders to nobody, who does not exist in Bazel's sandbox.
    return [program, "-c", site.write("nginx.conf", text), "-g",
            f"user root; daemon off; master_process off; pid {site.folder}/pid;"]
