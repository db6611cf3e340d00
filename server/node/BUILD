load("//tools/build:joined.bzl", "release_sources")

package(default_visibility = ["//visibility:public"])

release_sources()

cc_library(
    name = "flusher",
    srcs = ["flusher.cc"],
    hdrs = ["flusher.h"],
    deps = [
        "//base:executor",
        "//base:monotonic_time",
        "//base:pure",
        "//base:status_macros",
        "//replication/node:log_writer",
        "//server/shard",
        "//server/shard/overlay:flush_batch",
        "//storage:log_store",
        "//storage:state_store",
        "@absl//:base",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
    ],
)

cc_library(
    name = "system_clocks",
    srcs = ["system_clocks.cc"],
    hdrs = ["system_clocks.h"],
    deps = ["//replication/node:group"],
)

cc_library(
    name = "node_engine",
    srcs = ["node_engine.cc"],
    hdrs = [
        "node_engine.h",
        "node_peers.h",
    ],
    deps = [
        ":flusher",
        ":system_clocks",
        "//base:executor",
        "//base:monotonic_time",
        "//base:pure",
        "//base:status_macros",
        "//queue",
        "//replication/node:group",
        "//replication/node:log_writer",
        "//replication/node:node_group_io",
        "//replication/node:state_machine",
        "//server/codec:command_codec",
        "//server/engine:engine_interface",
        "//server/net:event_loop",
        "//server/routing:leader_table",
        "//server/routing:router",
        "//server/routing/forward:forward_server",
        "//server/shard",
        "//server/shard:waiting",
        "//server/shard/snapshot:snapshot_pins",
        "//storage:log_store",
        "//storage:state_store",
        "@absl//:base",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
    ],
)

cc_test(
    name = "flusher_test",
    size = "small",
    srcs = ["flusher_test.cc"],
    deps = [
        ":flusher",
        ":node_engine",
        "//base:pure",
        "//server/codec:command_codec",
        "//server/routing:router",
        "//storage:state_store",
        "//storage/memory_log:memory_log_store",
        "//storage/memory_state:memory_state_store",
        "@absl//:base",
        "@absl//:status",
        "@absl//:synchronization",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "node_engine_test",
    size = "small",
    srcs = ["node_engine_test.cc"],
    deps = [
        ":node_engine",
        "//base:pure",
        "//storage/faulty:faulty_state_store",
        "//storage/memory_log:memory_log_store",
        "@absl//:strings",
        "@absl//:synchronization",
        "@gtest//:gtest_main",
    ],
)
