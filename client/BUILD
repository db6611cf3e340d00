load("//tools/build:joined.bzl", "release_sources")

package(default_visibility = ["//visibility:public"])

release_sources()

cc_library(
    name = "duration",
    hdrs = ["duration.h"],
    deps = [
        "@absl//:time",
        "@protobuf",
    ],
)

cc_library(
    name = "status",
    srcs = ["status.cc"],
    hdrs = ["status.h"],
    deps = [
        ":duration",
        "//proto/google/rpc",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:time",
        "@grpc//:grpc++",
        "@protobuf",
    ],
)

cc_library(
    name = "endpoint_list",
    srcs = ["endpoint_list.cc"],
    hdrs = ["endpoint_list.h"],
    deps = [
        "@absl//:status",
        "@absl//:strings",
    ],
)

cc_library(
    name = "credentials",
    srcs = ["credentials.cc"],
    hdrs = ["credentials.h"],
    deps = [
        "@absl//:status",
        "@absl//:strings",
    ],
)

cc_library(
    name = "channel",
    srcs = ["channel.cc"],
    hdrs = ["channel.h"],
    deps = [
        ":credentials",
        "//base:grpc_deadline",
        "@absl//:time",
        "@grpc//:grpc++",
    ],
)

cc_library(
    name = "client",
    srcs = [
        "client.cc",
        "client_jobs.cc",
        "failure_reason.cc",
        "job_handle.cc",
        "nodes.cc",
        "verdict.cc",
    ],
    hdrs = [
        "client.h",
        "enqueue_options.h",
        "failure_reason.h",
        "hook.h",
        "job_handle.h",
        "nodes.h",
        "verdict.h",
    ],
    deps = [
        ":channel",
        ":credentials",
        ":duration",
        ":endpoint_list",
        ":status",
        "//base:grpc_deadline",
        "//base:monotonic_time",
        "//base:pure",
        "//base:text",
        "//base:version",
        "//proto/holdfast/v1",
        "@absl//:base",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
        "@grpc//:grpc++",
    ],
)

cc_library(
    name = "worker",
    srcs = [
        "settlements.cc",
        "work_stream.cc",
        "worker.cc",
        "worker_links.cc",
    ],
    hdrs = [
        "settlements.h",
        "work_stream.h",
        "worker.h",
    ],
    deps = [
        ":client",
        ":duration",
        ":status",
        "//base:monotonic_time",
        "//proto/holdfast/v1",
        "@absl//:base",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
        "@grpc//:grpc++",
    ],
)

cc_test(
    name = "endpoint_list_test",
    size = "small",
    srcs = ["endpoint_list_test.cc"],
    deps = [
        ":endpoint_list",
        "@absl//:strings",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "status_test",
    size = "small",
    srcs = ["status_test.cc"],
    deps = [
        ":status",
        "//proto/google/rpc",
        "@absl//:status",
        "@absl//:time",
        "@grpc//:grpc++",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "client_test",
    size = "small",
    srcs = ["client_test.cc"],
    deps = [
        ":client",
        ":duration",
        "//proto/holdfast/v1",
        "@absl//:base",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
        "@grpc//:grpc++",
        "@gtest//:gtest_main",
        "@protobuf",
    ],
)

cc_test(
    name = "worker_test",
    size = "small",
    srcs = ["worker_test.cc"],
    deps = [
        ":duration",
        ":worker",
        "//proto/holdfast/v1",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
        "@grpc//:grpc++",
        "@gtest//:gtest_main",
    ],
)
