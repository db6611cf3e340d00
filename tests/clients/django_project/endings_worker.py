"""The role `endings` of CONTRACT.md: endings_worker.py endings ENDPOINTS QUEUE"""

import os
import sys

import django
from django.conf import settings
from django.core.management import call_command

if __name__ == "__main__":
    _, _, endpoints, queue = sys.argv
    options = {"ENDPOINTS": endpoints, "MAX_ATTEMPTS": "unlimited", "MODULES": ["endings_tasks"]}
    backend = {"BACKEND": "holdfast_queue.django.HoldfastBackend", "QUEUES": [], "OPTIONS": options}
    settings.configure(INSTALLED_APPS=["holdfast_queue.django"], TASKS={"default": backend},
                       LANGUAGE_CODE="en", TIME_ZONE="UTC")
    django.setup()
    call_command("holdfast_worker", "--queue", queue, "--stop-timeout", "0.2", "--verbosity", "0",
                 "--concurrency", os.environ["ENDINGS_SLOTS"],
                 "--timeout", os.environ["ENDINGS_TIMEOUT_S"])
