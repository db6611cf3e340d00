load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")

package(
    default_testonly = True,
    default_visibility = ["//visibility:public"],
)

cc_library(
    name = "fuzz_run",
    srcs = [
        "api.cc",
        "call_log.cc",
        "caller.cc",
        "cluster_guard.cc",
        "conversation.cc",
        "damage.cc",
        "field_guide.cc",
        "fuzz_run.cc",
        "message_maker.cc",
        "nodes.cc",
        "seen_values.cc",
    ],
    hdrs = [
        "api.h",
        "call_log.h",
        "caller.h",
        "cluster_guard.h",
        "conversation.h",
        "damage.h",
        "field_guide.h",
        "fuzz_run.h",
        "message_maker.h",
        "nodes.h",
        "pacer.h",
        "seen_values.h",
    ],
    deps = [
        "//base:pure",
        "//base:status_macros",
        "//base/testing:free_address",
        "//tests/support:process",
        "@absl//:base",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
        "@grpc//:grpc++",
        "@protobuf",
    ],
)

cc_binary(
    name = "fuzz",
    srcs = ["fuzz_main.cc"],
    deps = [
        ":fuzz_run",
        "//tests/support:process",
        "@absl//:time",
        "@cli11//:cli11",
    ],
)

cc_test(
    name = "field_guide_test",
    size = "small",
    srcs = ["field_guide_test.cc"],
    deps = [
        ":fuzz_run",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "fuzz_run_test",
    size = "medium",
    srcs = ["fuzz_run_test.cc"],
    data = [
        "//proto/holdfast/v1:v1_descriptor_set.pb",
        "//server:holdfast",
    ],
    tags = ["no-tsan"],
    deps = [
        ":fuzz_run",
        "//tests/support:process",
        "@gtest//:gtest_main",
    ],
)

holdfast_fuzz_test(
    name = "message_fuzz",
    srcs = ["message_fuzz.cc"],
    corpus = "testdata/corpus",
    deps = [
        "//base:pure",
        "//proto/holdfast/v1",
        "//server/auth:request_fields",
        "//server/codec:command_codec",
        "//server/messages",
    ],
)
