import os

NODES = os.getenv("HOLDFAST_ENDPOINT") or "127.0.0.1:7400,127.0.0.1:7401,127.0.0.1:7402"

INSTALLED_APPS = ["holdfast_queue.django", "mail"]
TASKS = {
    "default": {
        "BACKEND": "holdfast_queue.django.HoldfastBackend",
        "OPTIONS": {"ENDPOINTS": NODES, "TOKEN": os.getenv("HOLDFAST_TOKEN")},
    }
}
