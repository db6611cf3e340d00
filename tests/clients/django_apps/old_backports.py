"""A version of django-tasks that cannot work gives an error with the remedy."""

import sys

from tests.harness.process import run, temporary_folder

IMPORT = """import sys; sys.path.insert(0, sys.argv[1])
from django.conf import settings; settings.configure()
import holdfast_queue.django"""

if __name__ == "__main__":
    for version, code in (("0.8.1", 1), ("0.9.0", 0), ("0.11.0", 1)):
        with temporary_folder() as folder:
            run(sys.executable, "-m", "pip", "install", "--no-deps", "--target", folder,
                f"django-tasks=={version}")
            error = run(sys.executable, "-c", IMPORT, folder, codes=[code]).stderr
            assert not code or f"ImproperlyConfigured: django-tasks {version} is" in error, error
    print("old backports are named")
