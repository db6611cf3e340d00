import os
from pathlib import Path

CA = os.getenv("HOLDFAST_CA")
USE_TLS = os.getenv("HOLDFAST_USE_TLS", "").lower() not in ("", "0", "false", "no", "off")

INSTALLED_APPS = ["holdfast_queue.django", "mail"]
TASKS = {
    "default": {
        "BACKEND": "holdfast_queue.django.HoldfastBackend",
        "OPTIONS": {
            "ENDPOINTS": os.getenv("HOLDFAST_ENDPOINT") or "127.0.0.1:7400",
            "TOKEN": os.getenv("HOLDFAST_TOKEN"),
            "TLS": {"ca": Path(CA).read_bytes()} if CA else USE_TLS,
        },
    }
}
