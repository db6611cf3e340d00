import os
import sys
from pathlib import Path

from holdfast_queue import Client

nodes = os.getenv("HOLDFAST_ENDPOINT") or "127.0.0.1:7400"
files = {name: os.getenv(f"HOLDFAST_{name.upper()}") for name in ("ca", "cert", "key")}
pems = {name: Path(file).read_bytes() for name, file in files.items() if file}
use_tls = os.getenv("HOLDFAST_USE_TLS", "").lower() not in ("", "0", "false", "no", "off")
with Client(nodes, tls=pems or use_tls, token=os.getenv("HOLDFAST_TOKEN", "")) as hf:
    print("added job", hf.enqueue("mail", {"to": sys.argv[1] if len(sys.argv) > 1 else "anna"}))
