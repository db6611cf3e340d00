#include "tests/cluster/chaos/node_view.h"

#include <cstdint>
#include <string>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"

namespace holdfast::testing {
namespace {

TEST(NodeView, ShowsTheNodesOwnReplicasAndAllMembers) {
  v1::ClusterView view;
  view.set_node_id(2);
  view.set_version(4);
  for (const uint64_t node : {1u, 2u}) {
    view.add_leaders(1);
    v1::Member* const member = view.add_members();
    member->set_node_id(node);
    member->set_state(v1::MEMBER_STATE_VOTER);
    member->set_disk_id(0xa0 + node);
    member->set_connected(node == 2);
    v1::ReplicaStatus* const replica = member->mutable_status()->add_replicas();
    replica->set_shard(1);
    replica->set_leading(node == 1);
    replica->set_term(3);
    replica->set_applied_index(5);
    replica->set_commit_index(6);
    replica->set_last_index(7);
  }
  view.mutable_members(0)->set_problem("refused");
  EXPECT_EQ(DescribeView(view, {0, 1}),
            "shard 0: not started\n"
            "shard 1: no vote, term 3, applied 5, committed 6, stored 7, led by node 1\n"
            "members, version 4:\n"
            "  node 1: MEMBER_STATE_VOTER, disk a1, not connected: refused\n"
            "  node 2: MEMBER_STATE_VOTER, disk a2, connected\n");
}

TEST(NodeView, ShowsTheEndOfALog) {
  EXPECT_EQ(LastLogLines("a\nb\n"), "log:\n  a\n  b\n");
  std::string log;
  std::string end = "log:\n";
  for (int line = 0; line < 50; ++line) {
    absl::StrAppend(&log, line, "\n");
    if (line >= 30) absl::StrAppend(&end, "  ", line, "\n");
  }
  EXPECT_EQ(LastLogLines(log), end);
}

}  // namespace
}  // namespace holdfast::testing
