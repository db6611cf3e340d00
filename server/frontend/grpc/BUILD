load("//tools/build:joined.bzl", "release_sources")

package(default_visibility = ["//visibility:public"])

release_sources()

cc_library(
    name = "messages",
    srcs = [
        "message_enqueue.cc",
        "message_failure.cc",
        "message_job.cc",
        "message_queue.cc",
        "message_settle.cc",
        "request_identity.cc",
        "validation.cc",
    ],
    hdrs = [
        "message_enqueue.h",
        "message_failure.h",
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
        "@absl//:status",
        "@absl//:strings",
        "@absl//:time",
        "@grpc//:grpc++",
        "@xxhash",
    ],
)

cc_library(
    name = "calls",
    srcs = [
        "admin_service.cc",
        "call_registry.cc",
        "enqueue_stream.cc",
        "push_budget.cc",
        "reserve_call.cc",
        "service.cc",
        "service_enqueue.cc",
        "service_inspect.cc",
        "service_queues.cc",
        "service_reserve.cc",
        "service_settle.cc",
        "settlement_faults.cc",
        "work_outbox.cc",
        "work_stream.cc",
        "work_stream_push.cc",
        "work_stream_read.cc",
        "work_stream_write.cc",
    ],
    hdrs = [
        "admin_service.h",
        "call_registry.h",
        "enqueue_stream.h",
        "push_budget.h",
        "reserve_call.h",
        "result_order.h",
        "service.h",
        "settlement_faults.h",
        "unary.h",
        "work_outbox.h",
        "work_stream.h",
    ],
    deps = [
        ":messages",
        "//base:grpc_deadline",
        "//base:monotonic_time",
        "//base:pure",
        "//proto/holdfast/v1",
        "//queue",
        "//server/answer:failure",
        "//server/answer:gated_service",
        "//server/answer:outcome_table",
        "//server/codec:command_codec",
        "//server/codec:payload_ref",
        "//server/engine:engine_interface",
        "@absl//:base",
        "@absl//:containers",
        "@absl//:status",
        "@absl//:synchronization",
        "@absl//:time",
        "@grpc//:grpc++",
        "@protobuf",
    ],
)

cc_library(
    name = "grpc_listener",
    srcs = [
        "grpc_listener.cc",
        "overflow_server.cc",
    ],
    hdrs = [
        "grpc_listener.h",
        "overflow_server.h",
    ],
    deps = [
        "//base:pure",
        "//base:status_macros",
        "//server/answer:failure",
        "//server/net",
        "//server/net:event_loop",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@grpc//:grpc++",
        "@spdlog",
    ],
)

cc_library(
    name = "grpc_server",
    srcs = ["grpc_server.cc"],
    hdrs = ["grpc_server.h"],
    deps = [
        ":calls",
        ":grpc_listener",
        "//base:pure",
        "//base:status_macros",
        "//base:grpc_deadline",
        "//base:monotonic_time",
        "//server/answer:gated_service",
        "//server/codec:payload_codec",
        "//server/engine:engine_interface",
        "@absl//:base",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
        "@grpc//:grpc++",
        "@grpc//:reflection",
    ],
)

cc_library(
    name = "grpc_server_fixture",
    testonly = True,
    hdrs = ["grpc_server_fixture.h"],
    deps = [
        ":grpc_server",
        "//proto/google/rpc",
        "//proto/holdfast/v1",
        "//server/frontend:fake_engine",
        "@grpc//:grpc++",
        "@gtest",
    ],
)

[cc_test(
    name = name,
    size = "small",
    srcs = [name + ".cc"],
    copts = ["-Wno-maybe-uninitialized"],  # gcc 12 on moved absl::InlinedVector
    deps = [
        ":calls",
        ":grpc_server",
        ":grpc_server_fixture",
        "//proto/google/rpc",
        "//proto/holdfast/v1",
        "//server/codec:payload_codec",
        "//server/frontend:fake_engine",
        "@absl//:strings",
        "@absl//:time",
        "@grpc//:grpc++",
        "@gtest",
        "@gtest//:gtest_main",
    ],
) for name in [
    "bad_message_test",
    "grpc_server_test",
    "reserve_call_test",
    "reused_request_id_test",
    "stop_test",
    "stream_test",
]]

[cc_test(
    name = name,
    size = "small",
    srcs = [name + ".cc"],
    deps = [
        ":calls",
        "//base:monotonic_time",
        "//base:pure",
        "//proto/holdfast/v1",
        "//queue",
        "//server/codec:payload_codec",
        "@absl//:time",
        "@gtest",
        "@gtest//:gtest_main",
    ],
) for name in [
    "push_budget_test",
    "result_order_test",
    "work_outbox_test",
]]

cc_test(
    name = "grpc_listener_test",
    size = "small",
    srcs = ["grpc_listener_test.cc"],
    copts = ["-Wno-maybe-uninitialized"],  # gcc 12 on moved absl::InlinedVector
    deps = [
        ":grpc_listener",
        ":grpc_server",
        "//base:monotonic_time",
        "//base:pure",
        "//proto/holdfast/v1",
        "//server/frontend:fake_engine",
        "//server/net",
        "@absl//:base",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
        "@grpc//:grpc++",
        "@gtest",
        "@gtest//:gtest_main",
        "@spdlog",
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
