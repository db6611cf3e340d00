"""The Django application that stops.py stops: application.py threads|processes|script"""

import os
import sys
import threading

import django
from django.conf import settings
from django.core.management import call_command
from psycopg.conninfo import conninfo_to_dict

NAME = os.environ["NAME"]


def configure() -> None:
    options = conninfo_to_dict(os.environ["DATABASE_URL"])
    database = {"ENGINE": "django.db.backends.postgresql", "NAME": options.pop("dbname"),
                "OPTIONS": options, "CONN_MAX_AGE": None}
    backend = {"BACKEND": "holdfast_queue.django.HoldfastBackend", "QUEUES": [],
               "OPTIONS": {"ENDPOINTS": os.environ["HOLDFAST_ENDPOINT"], "MODULES": ["imports"]}}
    settings.configure(INSTALLED_APPS=["holdfast_queue.django"], TASKS={"default": backend},
                       DATABASES={"default": database})
    django.setup()


def main(mode: str) -> None:
    configure()
    import imports
    if mode == "script":  # It has no signal handler, so SIGTERM kills it.
        imports.serve(0)
        return
    for lane in range(1, 4):
        imports.work.using(queue_name=NAME).enqueue(lane * imports.LANE)
    if mode == "threads":  # Like a web server's, this thread commits until the very end.
        threading.Thread(target=imports.serve, args=[0], daemon=True).start()
    call_command("holdfast_worker", "--queue", NAME, "--stop-timeout=0.2",
                 processes=mode == "processes")


if __name__ == "__main__":
    main(sys.argv[1])
