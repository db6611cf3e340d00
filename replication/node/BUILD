load("//tools/build:joined.bzl", "release_sources")

package(default_visibility = ["//visibility:public"])

release_sources()

# What a group replicates.
cc_library(
    name = "state_machine",
    hdrs = ["state_machine.h"],
    deps = [
        "//base:pure",
        "//replication:replicated_log",
        "//replication/raft:types",
        "@absl//:functional",
        "@absl//:status",
        "@absl//:types",
    ],
)

cc_library(
    name = "log_writer",
    srcs = [
        "log_write.cc",
        "log_writer.cc",
        "write_turns.cc",
    ],
    hdrs = [
        "log_write.h",
        "log_writer.h",
        "write_turns.h",
    ],
    deps = [
        "//base:monotonic_time",
        "//base:pure",
        "//base:status_macros",
        "//replication/raft:types",
        "//storage:log_store",
        "@absl//:base",
        "@absl//:containers",
        "@absl//:functional",
        "@absl//:status",
        "@absl//:synchronization",
        "@absl//:time",
        "@absl//:types",
    ],
)

cc_library(
    name = "group",
    srcs = [
        "cluster_clock.cc",
        "delivered_configuration.cc",
        "early_elections.cc",
        "group.cc",
        "group_clock.cc",
        "group_peers.cc",
        "group_start.cc",
        "leadership.cc",
        "peer_clocks.cc",
        "peer_sender.cc",
        "pending_writes.cc",
        "read_barriers.cc",
        "replica_log.cc",
    ],
    hdrs = [
        "cluster_clock.h",
        "delivered_configuration.h",
        "early_elections.h",
        "group.h",
        "group_clock.h",
        "group_io.h",
        "leadership.h",
        "peer_clocks.h",
        "peer_sender.h",
        "pending_writes.h",
        "read_barriers.h",
        "replica_log.h",
    ],
    deps = [
        ":log_writer",
        ":state_machine",
        "//base:executor",
        "//base:pure",
        "//base:status_macros",
        "//replication:replicated_log",
        "//replication/raft",
        "//replication/raft:types",
        "//storage:log_store",
        "@absl//:base",
        "@absl//:functional",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:types",
    ],
)

cc_library(
    name = "node_group_io",
    srcs = ["node_group_io.cc"],
    hdrs = ["node_group_io.h"],
    deps = [
        ":group",
        ":log_writer",
        ":state_machine",
        "//base:executor",
        "//base:pure",
        "//storage:log_store",
        "@absl//:status",
    ],
)

cc_test(
    name = "group_test",
    size = "small",
    srcs = ["group_test.cc"],
    deps = [
        ":group",
        "//replication/node/testing:group_cluster",
        "//replication/raft:types",
        "@absl//:strings",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "group_elections_test",
    size = "small",
    srcs = ["group_elections_test.cc"],
    deps = [
        "//replication/node/testing:group_cluster",
        "@absl//:status",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "group_members_test",
    size = "small",
    srcs = ["group_members_test.cc"],
    deps = [
        "//replication/node/testing:group_cluster",
        "//replication/raft:types",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "group_messages_test",
    size = "small",
    srcs = ["group_messages_test.cc"],
    deps = [
        "//replication/node/testing:group_cluster",
        "//replication/raft:types",
        "@absl//:status",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "replica_log_test",
    size = "small",
    srcs = ["replica_log_test.cc"],
    deps = [
        ":group",
        "//replication/raft:types",
        "//storage/memory_log:memory_log_store",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "clocks_test",
    size = "small",
    srcs = ["clocks_test.cc"],
    deps = [
        ":group",
        "//base:pure",
        "//replication:replicated_log",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "early_elections_test",
    size = "small",
    srcs = ["early_elections_test.cc"],
    deps = [
        ":group",
        "//replication/raft",
        "//replication/raft:types",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "pending_writes_test",
    size = "small",
    srcs = ["pending_writes_test.cc"],
    deps = [
        ":group",
        ":log_writer",
        "//replication/raft",
        "//replication/raft:types",
        "//storage:log_store",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "log_writer_test",
    size = "small",
    srcs = ["log_writer_test.cc"],
    deps = [
        ":log_writer",
        "//base:pure",
        "//base/testing:wall_clock",
        "//storage:log_store",
        "//storage/memory_log:memory_log_store",
        "@absl//:base",
        "@absl//:synchronization",
        "@gtest//:gtest_main",
    ],
)
