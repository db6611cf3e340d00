load("//tools/build:joined.bzl", "release_sources")

package(default_visibility = ["//visibility:public"])

release_sources()

cc_library(
    name = "leader_table",
    hdrs = ["leader_table.h"],
    deps = ["//base:pure"],
)

cc_library(
    name = "router",
    srcs = [
        "holder_shards.cc",
        "leader_client.cc",
        "multi_reserve.cc",
        "multi_reserve_answers.cc",
        "router.cc",
        "router_gathering.cc",
        "schedule_pages.cc",
        "schedule_pages.h",
    ],
    hdrs = [
        "holder_shards.h",
        "leader_client.h",
        "multi_reserve.h",
        "multi_reserve_answers.h",
        "router.h",
        "router_gathering.h",
    ],
    deps = [
        "//base:executor",
        "//base:monotonic_time",
        "//base:pure",
        "//base:status_macros",
        "//server/codec:command_codec",
        "//server/engine:engine_interface",
        "//server/engine:failed_result",
        "//server/routing/forward:forward_codec",
        "//server/shard",
        "//server/shard:waiting",
        "//server/shard/overlay:flush_batch",
        "//storage:log_store",
        "//storage:state_store",
        "@absl//:base",
        "@absl//:containers",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
        "@xxhash",
    ],
)

cc_test(
    name = "router_test",
    size = "small",
    srcs = ["router_test.cc"],
    deps = [
        ":router",
        "//server/codec:payload_codec",
        "//server/routing/testing:test_node",
        "@absl//:strings",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "features_test",
    size = "small",
    srcs = ["features_test.cc"],
    deps = [
        ":router",
        "//queue",
        "//server/codec:payload_codec",
        "//server/routing/testing:test_node",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "router_gathering_test",
    size = "small",
    srcs = ["router_gathering_test.cc"],
    deps = [
        ":router",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "multi_reserve_test",
    size = "small",
    srcs = ["multi_reserve_test.cc"],
    deps = [
        ":router",
        "//server/codec:payload_codec",
        "//server/routing/testing:test_node",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "leader_client_test",
    size = "small",
    srcs = ["leader_client_test.cc"],
    deps = [
        ":router",
        "//server/codec:command_codec",
        "//server/codec:payload_codec",
        "//server/routing/forward:forward_server",
        "//server/routing/testing:test_node",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "any_request_test",
    size = "small",
    srcs = ["any_request_test.cc"],
    deps = [
        "//server/codec:command_codec",
        "//server/codec:neighbourhood",
        "//server/codec:random_values",
        "//server/routing/forward:forward_server",
        "//server/routing/testing:test_node",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "random_test",
    size = "small",
    srcs = ["random_test.cc"],
    deps = [
        "//base:pure",
        "//queue/testing:oracle",
        "//server/codec:payload_codec",
        "//server/routing/testing:test_node",
        "@absl//:strings",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "fairness_test",
    size = "small",
    srcs = ["fairness_test.cc"],
    deps = [
        "//server/codec:entry_codec",
        "//server/routing/testing:test_node",
        "@gtest//:gtest_main",
    ],
)
