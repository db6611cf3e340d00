"""The digests that SDKs verify. boto3 does not, so the tests compute them."""

import hashlib
from typing import Any


def md5(body: str) -> str:
    return hashlib.md5(body.encode()).hexdigest()


def attributes_md5(attributes: dict[str, Any]) -> str:
    def sized(data: bytes) -> bytes:
        return len(data).to_bytes(4, "big") + data
    digest = hashlib.md5()
    for name, value in sorted(attributes.items()):
        digest.update(sized(name.encode()) + sized(value["DataType"].encode()))
        digest.update(b"\2" + sized(value["BinaryValue"]) if "BinaryValue" in value
                      else b"\1" + sized(value["StringValue"].encode()))
    return digest.hexdigest()
