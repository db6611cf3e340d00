load("//tools/build:joined.bzl", "release_sources")

package(default_visibility = ["//visibility:public"])

release_sources()

cc_library(
    name = "dirty_overlay",
    srcs = [
        "dirty_overlay.cc",
        "generation.cc",
        "payload_table.cc",
        "row_arena.cc",
    ],
    hdrs = [
        "dirty_overlay.h",
        "generation.h",
        "paged_map.h",
        "payload_table.h",
        "row_arena.h",
    ],
    deps = [
        "//base:pure",
        "//queue",
        "//server/codec:entry_codec",
        "//server/codec:payload_ref",
        "//server/codec:row_codec",
        "@absl//:containers",
    ],
)

cc_library(
    name = "flush_batch",
    srcs = ["flush_batch.cc"],
    hdrs = ["flush_batch.h"],
    deps = [
        ":dirty_overlay",
        "//base:pure",
        "//queue",
        "//server/codec:row_codec",
        "//storage:state_store",
        "@absl//:status",
    ],
)

cc_library(
    name = "cold_reader",
    srcs = [
        "cold_reader.cc",
        "failure_reader.cc",
    ],
    hdrs = [
        "cold_reader.h",
        "failure_reader.h",
    ],
    deps = [
        ":dirty_overlay",
        "//base:pure",
        "//base:status_macros",
        "//queue",
        "//server/codec:payload_codec",
        "//server/codec:payload_ref",
        "//server/codec:row_codec",
        "//storage:state_store",
        "@absl//:functional",
        "@absl//:status",
        "@absl//:types",
    ],
)

cc_library(
    name = "restore_machine",
    srcs = ["restore_machine.cc"],
    hdrs = ["restore_machine.h"],
    deps = [
        ":cold_reader",
        "//base:pure",
        "//base:status_macros",
        "//queue",
        "//server/codec:row_codec",
        "//storage:state_store",
        "@absl//:status",
        "@absl//:strings",
    ],
)

# --- Tests.

cc_test(
    name = "paged_map_test",
    size = "small",
    srcs = ["paged_map_test.cc"],
    deps = [
        ":dirty_overlay",
        "//base:pure",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "dirty_overlay_test",
    size = "small",
    srcs = ["dirty_overlay_test.cc"],
    deps = [
        ":dirty_overlay",
        "//server/codec:payload_codec",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "cold_reader_test",
    size = "small",
    srcs = ["cold_reader_test.cc"],
    deps = [
        ":cold_reader",
        "//base:pure",
        "//server/codec:row_codec",
        "//storage:state_store",
        "//storage/memory_state:memory_state_store",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "restore_machine_test",
    size = "small",
    srcs = ["restore_machine_test.cc"],
    deps = [
        ":restore_machine",
        "//queue",
        "//server/codec:row_codec",
        "//storage:state_store",
        "//storage/memory_state:memory_state_store",
        "@absl//:status",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "flush_model_test",
    size = "small",
    srcs = ["flush_model_test.cc"],
    deps = [
        ":cold_reader",
        ":flush_batch",
        "//base:pure",
        "//server/codec:payload_codec",
        "//server/codec:row_codec",
        "//storage:state_store",
        "//storage/memory_state:memory_state_store",
        "@gtest//:gtest_main",
    ],
)

cc_binary(
    name = "overlay_bench",
    testonly = True,
    srcs = ["overlay_bench.cc"],
    tags = ["manual"],
    deps = [
        ":dirty_overlay",
        ":flush_batch",
        "//server/codec:payload_codec",
        "@benchmark",
    ],
)
