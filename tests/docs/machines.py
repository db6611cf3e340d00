"""Empty machines on a private network. Each has its own network namespace, /etc, /var and /run.

Four programs have stand-ins. `apt` puts the package's files in place and runs its postinst.
`systemctl` runs the commands of its units as their user, but applies none of their restrictions.
`scp` copies between the home folders. `sudo` only runs its command.
"""

import configparser
import contextlib
import os
import pathlib
import re
import shlex
import shutil
import sys
import zlib
from collections.abc import Container

from tests.harness.process import Process, run

_PACKAGE = pathlib.Path("deploy/package").absolute()
_PATH = "PATH=/run/bin:/usr/sbin:/usr/bin:/sbin:/bin"


def enter_private_network() -> None:
    """Restarts this program in a network namespace that has no interfaces."""
    if "IN_OWN_NAMESPACES" not in os.environ:
        os.environ.update(IN_OWN_NAMESPACES="1", PATH=os.environ["PATH"] + ":/usr/sbin")
        os.execvp("unshare", ["unshare", "-rn" if os.getuid() else "-n", sys.executable,
                              *sys.orig_argv[1:]])


def _service_uid() -> int:
    """Without real root, the namespace has only one user."""
    return 990 if int(pathlib.Path("/proc/self/uid_map").read_text("ascii").split()[2]) > 990 else 0


def _unit(name: str) -> configparser.ConfigParser:
    unit = configparser.ConfigParser(interpolation=None)
    text = (_PACKAGE / name).read_text(encoding="utf-8").replace("\\\n", "")
    unit.read_string(text.replace("/usr/bin/holdfast", "/run/bin/holdfast"))
    return unit


class Machine(contextlib.ExitStack):
    """The machine 10.0.0.`number`, with its files in a folder of that name in `folder`.

    The machines of one `folder` share a network.
    """

    def __init__(self, holdfast: str, folder: pathlib.Path, number: int) -> None:
        super().__init__()
        self.root = folder / f"10.0.0.{number}"
        self.services: dict[str, Process] = {}
        self._sourced: list[str] = []
        self._uid = _service_uid()
        for name in ("etc", "run/bin", "var/backups", "var/home", "var/lib"):
            (self.root / name).mkdir(parents=True)
        (self.root / "run/holdfast.bin").touch()
        (self.root / "run/bin/sudo").write_text('#!/bin/sh\nexec "$@"\n')
        (self.root / "run/bin/sudo").chmod(0o755)
        # The usual link leads through /etc.
        (self.root / "run/bin/iptables").symlink_to(os.path.realpath("/usr/sbin/iptables"))
        (self.root / "etc/nsswitch.conf").write_text("hosts: files dns\n")
        # Without a search domain, gRPC would wait for the name server that this network lacks.
        (self.root / "etc/resolv.conf").write_text("search example.test\n")
        (self.root / "etc/passwd").write_text(f"holdfast:x:{self._uid}:{self._uid}::/:/bin/false\n")
        (self.root / "etc/group").write_text(f"holdfast:x:{self._uid}:\n")
        self._holder = self.enter_context(Process([
            "unshare", "-nm", "sh", "-ec", """mount -n --bind "$0" run/holdfast.bin
            for name in run etc var; do mount -n -c --rbind $name /$name; done
            touch /run/booted; exec sleep infinity""", holdfast], cwd=self.root))
        self._holder.wait_until((self.root / "run/booted").exists)
        lan = f"lan{zlib.crc32(bytes(folder)):x}"
        if lan not in run("ip", "link").stdout:
            run("ip", "link", "add", "name", lan, "up", "type", "bridge")
        run("ip", "link", "add", "name", f"{lan}-{number}", "up", "master", lan, "type", "veth",
            "peer", "name", "eth0", "netns", self._holder.pid)
        self.shell(f"ip address add {self.root.name}/24 dev eth0; ip link set eth0 up; "
                   "ip link set lo up")

    def type(self, command: str) -> str:
        """Runs one command of a page. Returns what it printed."""
        print(f"{self.root.name}$ {command}", flush=True)
        match command.split():
            case ["sudo", "apt", "install", "./holdfast_*_amd64.deb"]:
                self.shell("ln -s ../holdfast.bin /run/bin/holdfast; mkdir /etc/holdfast")
                shutil.copyfile(_PACKAGE / "holdfast.conf",
                                self.root / "etc/holdfast/holdfast.conf")
                shutil.copyfile(_PACKAGE / "postinst", self.root / "run/postinst")
                return self.shell("sh /run/postinst configure")
            case ["sudo", "systemctl", "enable", "--now", name]:
                if name.endswith(".timer"):
                    assert _unit(name)["Timer"]["OnActiveSec"] == "1s"
                self._start(name.removesuffix(".timer"))
            case ["sudo", "systemctl", "restart", name]:
                self.services[name].stop()
                self.services[name].start()
            case ["scp", "-rp", source, target] if target.endswith(":"):
                run("cp", "-rp", self.root / "var/home" / source,
                    self.root.with_name(target[:-1]) / "var/home")
            case [".", _]:
                self._sourced.append(command)
            case _:
                return self.shell(command)
        return ""

    def shell(self, script: str, codes: Container[int] = (0,)) -> str:
        """Runs a script as root in the operator's shell. Returns both outputs."""
        lines = ["exec 2>&1", "cd /var/home", *self._sourced, script]
        return run(*self._inside("sh", "-ec", "\n".join(lines)), codes=codes).stdout

    def spawn(self, command: str) -> Process:
        """Starts a server as root."""
        return self.enter_context(Process(self._inside("sh", "-c", f"exec {command}")))

    def _inside(self, *command: str) -> list[object]:
        return ["nsenter", "-t", self._holder.pid, "-n", "-m", "env", "-i", _PATH, *command]

    def _start(self, name: str) -> None:
        unit = _unit(f"{name}.service")["Service"]
        variables = unit["Environment"].split()
        with contextlib.suppress(FileNotFoundError):
            variables += (self.root / unit["EnvironmentFile"].lstrip("-/")).read_text().split()
        user = f"setpriv --reuid {unit['User']} --regid {unit['Group']} --clear-groups"
        before = re.sub(r"^-(.*)", r"\1 || true", unit.get("ExecStartPre", ""))
        script = f"{before}\nexec {unit['ExecStart']}".replace("$$", "$")
        self.services[name] = self.spawn(
            f"{user if self._uid else ''} {shlex.join(['env', *variables, 'sh', '-ec', script])}")
