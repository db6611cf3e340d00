load("//tools/build:joined.bzl", "release_sources")

package(default_visibility = ["//visibility:public"])

release_sources(exclude = ["outcome_docs.cc", "outcome_table_print.cc"])

cc_library(
    name = "outcome_table",
    srcs = ["outcome_table.cc"],
    hdrs = ["outcome_table.h"],
    deps = [
        "//base:disk_full",
        "//base:pure",
        "//queue",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:types",
    ],
)

cc_library(
    name = "outcome_docs",
    srcs = ["outcome_docs.cc"],
    hdrs = ["outcome_docs.h"],
    deps = [
        ":outcome_table",
        "@absl//:status",
        "@absl//:strings",
    ],
)

cc_library(
    name = "failure",
    srcs = ["failure.cc"],
    hdrs = ["failure.h"],
    deps = [
        ":outcome_table",
        "//base:pure",
        "//proto/google/rpc",
        "//queue",
        "//server/engine:engine_interface",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:time",
        "@grpc//:grpc++",
    ],
)

cc_library(
    name = "request_gate",
    srcs = [
        "message_fault.cc",
        "request_gate.cc",
    ],
    hdrs = [
        "message_fault.h",
        "request_gate.h",
    ],
    deps = [
        ":failure",
        "//base:pure",
        "//rpc",
        "@absl//:strings",
        "@protobuf",
    ],
)

cc_binary(
    name = "outcome_table_print",
    srcs = ["outcome_table_print.cc"],
    deps = [":outcome_docs"],
)

cc_test(
    name = "outcome_table_test",
    size = "small",
    srcs = ["outcome_table_test.cc"],
    data = [
        "//docs:errors-and-limits.md",
        "//proto/holdfast/v1:error_reason.proto",
    ],
    deps = [
        ":outcome_docs",
        ":outcome_table",
        "//base:disk_full",
        "//proto/holdfast/v1",
        "@absl//:status",
        "@gtest",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "failure_test",
    size = "small",
    srcs = ["failure_test.cc"],
    deps = [
        ":failure",
        ":outcome_table",
        "//proto/google/rpc",
        "//proto/holdfast/v1",
        "@absl//:status",
        "@absl//:time",
        "@grpc//:grpc++",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "message_fault_test",
    size = "small",
    srcs = ["message_fault_test.cc"],
    deps = [
        ":request_gate",
        "//base:pure",
        "//proto/holdfast/v1",
        "@gtest",
        "@gtest//:gtest_main",
        "@protobuf",
    ],
)
