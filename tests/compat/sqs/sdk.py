"""boto3 clients that can reach only the given endpoint, in either of SQS's protocols."""

import functools
import os
import sys
from typing import Any

from tests.harness.wait import PATIENCE_S
from tests.pypi.packages import PACKAGES

JSON, QUERY = "json", "query"
DUMMY_KEYS = ("anonymous", "unused")
# Keeps an SDK away from the developer's profiles and proxies, and from any metadata service.
ENVIRONMENT = {
    "AWS_ACCESS_KEY_ID": DUMMY_KEYS[0], "AWS_SECRET_ACCESS_KEY": DUMMY_KEYS[1],
    "AWS_REGION": "us-east-1", "AWS_DEFAULT_REGION": "us-east-1",
    "AWS_CONFIG_FILE": os.devnull, "AWS_SHARED_CREDENTIALS_FILE": os.devnull,
    "AWS_EC2_METADATA_DISABLED": "true", "no_proxy": "*", "NO_PROXY": "*"}
CONTENT_TYPES = {JSON: "application/x-amz-json-1.0", QUERY: "application/x-www-form-urlencoded"}


def isolate() -> None:
    """Replaces the AWS variables of this process, and so of its children, with ENVIRONMENT."""
    for name in [name for name in os.environ if name.startswith("AWS_")]:
        del os.environ[name]
    os.environ.update(ENVIRONMENT)


@functools.cache
def session(protocol: str) -> Any:
    """Imports PyPI's boto3 for JSON, or Debian's for QUERY. A process can have only one."""
    isolate()
    if protocol == JSON:
        sys.path.insert(0, PACKAGES)
    import boto3
    assert boto3.__file__.startswith(PACKAGES) == (protocol == JSON), boto3.__file__
    return boto3.Session()


def client(url: str, protocol: str = JSON, *, keys: tuple[str, str] = DUMMY_KEYS, attempts: int = 1,
           ca: str | None = None, **config: Any) -> Any:
    """A client that leaves all validation to the server, and checks each request's protocol."""
    create = session(protocol).client
    from botocore.config import Config
    settings = {"parameter_validation": False, "read_timeout": PATIENCE_S,
                "retries": {"mode": "standard", "total_max_attempts": attempts}}
    sqs = create("sqs", endpoint_url=url, aws_access_key_id=keys[0], aws_secret_access_key=keys[1],
                 verify=ca, config=Config(**settings | config))

    def check(request: Any, **_: Any) -> None:
        assert request.url.startswith(url), request.url
        assert CONTENT_TYPES[protocol] in str(request.headers["Content-Type"]), request.headers
    sqs.meta.events.register("before-send.sqs", check)
    return sqs
