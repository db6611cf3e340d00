"""The folder that a test puts on its sys.path to import the packages of requirements.txt."""

import pathlib

# Under Bazel, this file is a link into the checkout.
PACKAGES = str(pathlib.Path(__file__).resolve().parent / "installed")
