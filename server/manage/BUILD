load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:joined.bzl", "release_sources")

package(default_visibility = ["//visibility:public"])

release_sources()

cc_library(
    name = "worker_registry",
    srcs = ["worker_registry.cc"],
    hdrs = ["worker_registry.h"],
    deps = [
        "//base:monotonic_time",
        "//base:text",
        "//queue",
        "@absl//:base",
        "@absl//:containers",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
    ],
)

cc_library(
    name = "inspector",
    hdrs = ["inspector.h"],
    deps = [
        "//proto/holdfast/v1",
        "//rpc",
        "//server/engine:engine_interface",
    ],
)

cc_library(
    name = "reads",
    srcs = [
        "blocking_engine.cc",
        "failure_groups.cc",
        "job_scan.cc",
        "overview.cc",
    ],
    hdrs = [
        "blocking_engine.h",
        "failure_groups.h",
        "job_scan.h",
        "overview.h",
        "wall_time.h",
    ],
    deps = [
        "//base:monotonic_time",
        "//base:pure",
        "//proto/holdfast/manage/v1:manage",
        "//proto/holdfast/v1",
        "//server/answer:failure",
        "//server/auth:caller",
        "//server/engine:engine_interface",
        "//server/messages",
        "//server/metrics:meters",
        "@absl//:functional",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
        "@protobuf",
    ],
)

cc_library(
    name = "tasks",
    srcs = [
        "task_batch.cc",
        "task_runner.cc",
        "task_store.cc",
    ],
    hdrs = [
        "task_batch.h",
        "task_runner.h",
        "task_store.h",
    ],
    deps = [
        ":reads",
        "//base:monotonic_time",
        "//base:pure",
        "//proto/holdfast/manage/v1:manage",
        "//server/answer:failure",
        "//server/answer:outcome_table",
        "//server/codec:command_codec",
        "//server/codec:payload_codec",
        "//server/config:logging",
        "//server/messages",
        "//server/net:event_loop",
        "@absl//:functional",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:time",
    ],
)

cc_library(
    name = "manager",
    srcs = [
        "call_lane.cc",
        "call_lane.h",
        "cluster_workers.cc",
        "cluster_workers.h",
        "manager.cc",
    ],
    hdrs = ["manager.h"],
    deps = [
        ":inspector",
        ":reads",
        ":tasks",
        ":worker_registry",
        "//base:grpc_deadline",
        "//base:monotonic_time",
        "//proto/holdfast/manage/v1:manage",
        "//rpc",
        "//server/answer:failure",
        "//server/auth:caller",
        "//server/cluster:membership",
        "//server/cluster:node_channel",
        "//server/messages",
        "//server/metrics:collector",
        "//server/net:event_loop",
        "//server/node:node_engine",
        "@absl//:base",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
        "@grpc//:grpc++",
    ],
)

holdfast_fuzz_test(
    name = "filter_fuzz",
    srcs = ["filter_fuzz.cc"],
    corpus = "testdata/corpus",
    deps = [
        ":reads",
        "//base:pure",
        "//base:text",
        "//server/messages",
        "@absl//:strings",
    ],
)
