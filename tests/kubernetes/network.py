"""Stands in for the network plugin, the cluster's DNS and kube-proxy."""

import itertools
import socket
import struct
import threading

from tests.harness.process import run
from tests.kubernetes.control_plane import CORE, NAMESPACE, ControlPlane

_GATEWAY = "10.244.0.1"
_DOMAIN = f"{NAMESPACE}.svc.cluster.local"


class Network:
    """A bridge for the pods. Names and Services follow the control plane's EndpointSlices."""

    def __init__(self, plane: ControlPlane) -> None:
        self._plane = plane
        self._numbers = itertools.count(2)
        self._addresses: dict[str, str] = {}
        self._rules: list[str] = []
        run("mount", "-t", "tmpfs", "tmpfs", "/run")
        run("ip", "-batch", "-", stdin=f"""link add name pods address 02:00:00:00:00:01 type bridge
            address add {_GATEWAY}/24 dev pods
            link set pods up
            route add 10.96.0.0/24 dev pods\n""")
        resolver = plane.folder / "resolv.conf"
        resolver.write_text(
            f"nameserver {_GATEWAY}\nsearch {_DOMAIN} cluster.local\noptions ndots:5\n")
        run("mount", "--bind", resolver, "/etc/resolv.conf")
        threading.Thread(target=self._serve_names, daemon=True).start()

    def add_pod(self) -> str:
        """Returns a new address, which is also the name of its network namespace."""
        number = next(self._numbers)
        address = f"10.244.0.{number}"
        run("ip", "-batch", "-", stdin=f"""netns add {address}
            link add name pod{number} type veth peer name eth0 netns {address}
            link set pod{number} master pods up\n""")
        run("ip", "-netns", address, "-batch", "-",
            stdin=f"address add {address}/24 dev eth0\nlink set eth0 up\nlink set lo up\n")
        return address

    def remove_pod(self, address: str) -> None:
        run("ip", "netns", "delete", address)

    def sync(self) -> None:
        slices = self._plane.items(
            f"/apis/discovery.k8s.io/v1/namespaces/{NAMESPACE}/endpointslices")
        addresses, rules = {}, []
        for service in self._plane.items(f"{CORE}/services"):
            name, address = service["metadata"]["name"], service["spec"]["clusterIP"]
            ready = [endpoint for part in slices for endpoint in part["endpoints"] or []
                     if part["metadata"]["labels"]["kubernetes.io/service-name"] == name
                     and endpoint["conditions"]["ready"]]
            if address == "None":
                addresses |= {f"{pod['hostname']}.{name}.{_DOMAIN}": pod["addresses"][0]
                              for pod in ready}
                continue
            addresses[f"{name}.{_DOMAIN}"] = address
            rules += [f"-A OUTPUT -d {address} -m statistic --mode random --probability "
                      f"{1 / (len(ready) - index)} -j DNAT --to {pod['addresses'][0]}"
                      for index, pod in enumerate(ready)]
        self._addresses = addresses
        if rules != self._rules:
            run("iptables-restore", stdin="\n".join(["*nat", *rules, "COMMIT\n"]))
            self._rules = rules

    def _serve_names(self) -> None:
        with socket.socket(type=socket.SOCK_DGRAM) as server:
            server.bind((_GATEWAY, 53))
            while True:
                query, client = server.recvfrom(512)
                server.sendto(self._answer(query), client)

    def _answer(self, query: bytes) -> bytes:
        """Answers one question of RFC 1035 with an A record, no record, or NXDOMAIN."""
        labels, at = [], 12
        while size := query[at]:
            labels.append(query[at + 1:at + 1 + size].decode().lower())
            at += 1 + size
        address = self._addresses.get(".".join(labels))
        record = b""
        if address and query[at + 1:at + 3] == b"\0\1":
            record = struct.pack("!HHHIH", 0xC00C, 1, 1, 5, 4) + socket.inet_aton(address)
        header = struct.pack("!5H", 0x8580 if address else 0x8583, 1, bool(record), 0, 0)
        return query[:2] + header + query[12:at + 5] + record
