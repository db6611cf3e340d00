import os
from pathlib import Path

FILES = {name: os.getenv(f"HOLDFAST_{name.upper()}") for name in ("ca", "cert", "key")}
PEMS = {name: Path(file).read_bytes() for name, file in FILES.items() if file}
USE_TLS = os.getenv("HOLDFAST_USE_TLS", "").lower() not in ("", "0", "false", "no", "off")

INSTALLED_APPS = ["holdfast_queue.django", "mail"]
TASKS = {
    "default": {
        "BACKEND": "holdfast_queue.django.HoldfastBackend",
        "OPTIONS": {
            "ENDPOINTS": os.getenv("HOLDFAST_ENDPOINT") or "127.0.0.1:7400",
            "TOKEN": os.getenv("HOLDFAST_TOKEN"),
            "TLS": PEMS or USE_TLS,
        },
    }
}
