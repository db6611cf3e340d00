"""admin.proto: nodes and the members of their cluster."""

import re

from tests.api.contract.contract import Contract, promise
from tests.api.contract.nodes import Nodes
from tests.api.contract.stubs import v1
from tests.harness.ports import reserve_address


class Admin(Contract):
    @promise("GetNodeInfo", "Returns the node's identity and limits")
    @promise("NodeInfo.node_id", "Its number in the cluster. > 0.")
    @promise("NodeInfo.version", 'as SemVer: "MAJOR.MINOR.PATCH"')
    @promise("NodeInfo.ready", "grpc.health.v1 says SERVING")
    def test_each_node_says_who_it_is(self) -> None:
        infos = [node.stubs[1].GetNodeInfo(v1.GetNodeInfoRequest()) for node in self.nodes.nodes]
        self.assertEqual([info.node_id for info in infos], list(range(1, len(infos) + 1)))
        for info in infos:
            self.assertRegex(info.version, r"^\d+\.\d+\.\d+")
            self.assertTrue(info.shards > 0 and info.message_bytes_max >= info.body_bytes_max)
            self.assertFalse(info.draining)
        self.eventually(lambda: all(self.call("GetNodeInfo").ready for _ in range(6)))

    @promise("NodeInfo.shards", "A job's shard is its id modulo this.")
    def test_the_shard_of_a_job(self) -> None:
        shards = self.call("GetNodeInfo").shards
        self.assertEqual(len({job_id % shards for job_id in self.enqueue(*[b"x"] * 50)}), 1)

    @promise(
        "ListReplicas", "two replicas that have applied the same entry must have the same hash"
    )
    @promise("ListReplicasResponse.replicas", "One for each shard that the node keeps")
    def test_replicas_that_applied_the_same_are_equal(self) -> None:
        shards = self.call("GetCluster").shards
        hashes: dict[tuple[int, int], int] = {}
        for _ in range(10):
            self.enqueue()
            for number, node in enumerate(self.nodes.nodes, 1):
                replicas = node.stubs[1].ListReplicas(v1.ListReplicasRequest()).replicas
                kept = [each.shard for each in shards if number in each.nodes or not each.nodes]
                self.assertEqual([replica.shard for replica in replicas], kept)
                for replica in replicas:
                    applied = (replica.shard, replica.applied_index)
                    self.assertEqual(
                        hashes.setdefault(applied, replica.state_hash), replica.state_hash
                    )


class Cluster(Contract):
    @promise("ClusterView.members", "Ascending by id.")
    @promise("ClusterView.leaders", "For each shard, in order, the node that leads it")
    @promise("ClusterView.cluster_id", "32 hexadecimal digits.")
    def test_any_node_knows_the_members(self) -> None:
        count = len(self.nodes.nodes)
        for _ in range(count):
            view = self.call("GetCluster")
            self.assertIsNotNone(re.fullmatch("[0-9a-f]{32}", view.cluster_id))
            self.assertEqual([member.node_id for member in view.members], list(range(1, count + 1)))
            self.assertEqual(len(view.leaders), self.call("GetNodeInfo").shards)

    @promise("AddMemberRequest.node_id", "[1, 2^63). Required.")
    @promise("AddMember", "INVALID_ARGUMENT: a field is out of its range.")
    def test_a_node_id_is_below_2_to_63(self) -> None:
        for node_id in (0, 2**63):
            self.assert_invalid("node_id", "AddMember", node_id=node_id, address=reserve_address())
        self.assert_invalid("address", "AddMember", node_id=9, address="")

    @promise("RemoveMember", "safe to repeat. A node that is not a member counts as removed.")
    def test_removing_no_member_changes_nothing(self) -> None:
        before = self.call("GetCluster")
        after = self.call("RemoveMember", node_id=99)
        self.assertEqual((after.version, len(after.members)), (before.version, len(before.members)))

    @promise("TransferLeadership", "INVALID_ARGUMENT: no such shard.")
    def test_only_shards_that_exist_change_their_leader(self) -> None:
        shards = self.call("GetNodeInfo").shards
        self.assertEqual(
            self.refusal("TransferLeadership", node_id=1, shards=[shards]).code, "INVALID_ARGUMENT"
        )

    @promise("Cluster", "the change would cost the cluster its majority")
    @promise("AddMember", "Adds a node.")
    @promise("Member.disk_id", "0: it was added and has not joined yet.")
    def test_changes_of_members(self) -> None:
        address = reserve_address()  # where nobody listens
        with Nodes(self.binary, 1) as nodes:
            cluster = type("One", (Contract,), {"nodes": nodes, "runTest": None})()
            self.assertEqual(cluster.refusal("RemoveMember", node_id=1).code, "FAILED_PRECONDITION")
            for _ in range(2):  # it may be repeated
                view = cluster.call("AddMember", node_id=2, address=address)
                self.assertEqual(
                    [(member.node_id, member.disk_id > 0) for member in view.members],
                    [(1, True), (2, False)],
                )
            view = cluster.call("RemoveMember", node_id=2)
            self.eventually(lambda: len(cluster.call("GetCluster").members) == 1)
