"""Uses a feature of level 10 from Python. ../fallbacks.py describes the output."""

from holdfast_queue import Client, HoldfastError

with Client.from_environment() as hf:
    try:
        hf.call("ResumeQueue", queue="q", only_holds=True)
        print("done")
    except HoldfastError as error:
        print(error.reason, error)
