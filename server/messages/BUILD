load("//tools/build:joined.bzl", "release_sources")

package(default_visibility = ["//visibility:public"])

release_sources()

cc_library(
    name = "messages",
    srcs = [
        "message_enqueue.cc",
        "message_failure.cc",
        "message_filter.cc",
        "message_job.cc",
        "message_queue.cc",
        "message_settle.cc",
        "request_identity.cc",
        "validation.cc",
    ],
    hdrs = [
        "message_enqueue.h",
        "message_failure.h",
        "message_filter.h",
        "message_job.h",
        "message_queue.h",
        "message_settle.h",
        "request_identity.h",
        "validation.h",
    ],
    deps = [
        "//base:pure",
        "//proto/google/rpc",
        "//proto/holdfast/v1",
        "//queue",
        "//server/answer:failure",
        "//server/answer:outcome_table",
        "//server/codec:command_codec",
        "//server/codec:payload_codec",
        "//server/codec:payload_ref",
        "//server/engine:engine_interface",
        "@absl//:containers",
        "@absl//:functional",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:time",
        "@grpc//:grpc++",
        "@xxhash",
    ],
)

cc_test(
    name = "validation_test",
    size = "small",
    srcs = ["validation_test.cc"],
    deps = [
        ":messages",
        "//proto/holdfast/v1",
        "@absl//:strings",
        "@gtest",
        "@gtest//:gtest_main",
    ],
)
