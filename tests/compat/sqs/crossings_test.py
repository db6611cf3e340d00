"""SQS together with Holdfast's other features and protocols, and with faults."""

from tests.compat.sqs.case import main
from tests.compat.sqs.crossings.clusters import PlacedCluster, ThreeNodes
from tests.compat.sqs.crossings.faults import Faults
from tests.compat.sqs.crossings.features import Features
from tests.compat.sqs.crossings.protocols import OtherProtocols
from tests.compat.sqs.crossings.raw_requests import RawRequests

__all__ = ["Faults", "Features", "OtherProtocols", "PlacedCluster", "RawRequests", "ThreeNodes"]

if __name__ == "__main__":
    main()
