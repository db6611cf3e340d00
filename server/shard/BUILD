load("//tools/build:joined.bzl", "release_sources")

package(default_visibility = ["//visibility:public"])

release_sources()

cc_library(
    name = "waiting",
    srcs = [
        "bulk_lane.cc",
        "holder_registry.cc",
        "proposer.cc",
        "waiter_table.cc",
    ],
    hdrs = [
        "admission.h",
        "bulk_lane.h",
        "fair_share.h",
        "holder_registry.h",
        "proposer.h",
        "submission.h",
        "waiter_table.h",
    ],
    deps = [
        "//base:pure",
        "//queue",
        "//replication:replicated_log",
        "//server/codec:command_codec",
        "//server/codec:entry_codec",
        "//server/engine:engine_interface",
        "@absl//:base",
        "@absl//:containers",
        "@absl//:synchronization",
    ],
)

cc_library(
    name = "shard",
    srcs = [
        "answers.cc",
        "applier.cc",
        "apply_barriers.cc",
        "command_source.cc",
        "leader_commands.cc",
        "offer.cc",
        "payload_reader.cc",
        "shard.cc",
        "shard_flush.cc",
        "shard_queries.cc",
        "state_transfer.cc",
        "waiting_reserves.cc",
    ],
    hdrs = [
        "answers.h",
        "applier.h",
        "apply_barriers.h",
        "bulk_pace.h",
        "command_source.h",
        "enqueue_gate.h",
        "large_pace.h",
        "leader_commands.h",
        "offer.h",
        "payload_reader.h",
        "shard.h",
        "shard_flush.h",
        "shard_leadership.h",
        "shard_queries.h",
        "state_notices.h",
        "state_transfer.h",
        "waiting_reserves.h",
    ],
    deps = [
        ":waiting",
        "//base:executor",
        "//base:pure",
        "//base:status_macros",
        "//queue",
        "//replication:replicated_log",
        "//replication/node:state_machine",
        "//replication/raft:types",
        "//server/codec:command_codec",
        "//server/codec:entry_codec",
        "//server/codec:entry_time",
        "//server/codec:payload_codec",
        "//server/codec:payload_ref",
        "//server/codec:row_codec",
        "//server/engine:engine_interface",
        "//server/engine:failed_result",
        "//server/shard/overlay:cold_reader",
        "//server/shard/overlay:dirty_overlay",
        "//server/shard/overlay:restore_machine",
        "//server/shard/snapshot:chunk_codec",
        "//server/shard/snapshot:snapshot_pins",
        "//server/shard/snapshot:snapshot_stager",
        "//storage:state_store",
        "@absl//:functional",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:time",
        "@absl//:types",
    ],
)

cc_test(
    name = "holder_registry_test",
    size = "small",
    srcs = ["holder_registry_test.cc"],
    deps = [
        ":waiting",
        "//base:pure",
        "//queue",
        "//server/engine:engine_interface",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "waiting_test",
    size = "small",
    srcs = ["waiting_test.cc"],
    deps = [
        ":waiting",
        "//base:pure",
        "//queue",
        "//server/codec:entry_codec",
        "//server/engine:engine_interface",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "shard_test",
    size = "small",
    srcs = ["shard_test.cc"],
    deps = [
        ":shard",
        "//server/codec:payload_codec",
        "//server/routing/testing:test_node",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "shard_level_test",
    size = "small",
    srcs = ["shard_level_test.cc"],
    deps = [
        "//server/codec:command_codec",
        "//server/routing/testing:test_node",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "shard_waiting_test",
    size = "small",
    srcs = ["shard_waiting_test.cc"],
    deps = [
        "//server/codec:command_codec",
        "//server/codec:payload_codec",
        "//server/routing/testing:test_node",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "shard_flush_test",
    size = "small",
    srcs = ["shard_flush_test.cc"],
    deps = [
        "//server/codec:payload_codec",
        "//server/codec:row_codec",
        "//server/routing/testing:test_node",
        "@absl//:strings",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "shard_sharing_test",
    size = "small",
    srcs = ["shard_sharing_test.cc"],
    deps = [
        ":shard",
        "//server/routing/testing:test_node",
        "@absl//:time",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "shard_parts_test",
    size = "small",
    srcs = ["shard_parts_test.cc"],
    deps = [
        ":shard",
        "//server/codec:payload_codec",
        "//server/codec:row_codec",
        "//server/routing/testing:test_node",
        "@absl//:status",
        "@absl//:time",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "shard_snapshots_test",
    size = "small",
    srcs = ["shard_snapshots_test.cc"],
    deps = [
        "//server/routing/testing:test_node",
        "@absl//:strings",
        "@gtest//:gtest_main",
    ],
)
