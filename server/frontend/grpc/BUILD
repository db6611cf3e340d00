load("//tools/build:joined.bzl", "release_sources")

package(default_visibility = ["//visibility:public"])

release_sources()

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
        "//server/messages",
        "//base:executor",
        "//base:monotonic_time",
        "//base:pure",
        "//proto/holdfast/v1",
        "//queue",
        "//rpc",
        "//server/answer:failure",
        "//server/answer:outcome_table",
        "//server/answer:request_gate",
        "//server/auth:caller",
        "//server/codec:command_codec",
        "//server/codec:payload_ref",
        "//server/engine:engine_interface",
        "//server/manage:inspector",
        "//server/manage:worker_registry",
        "@absl//:base",
        "@absl//:containers",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
        "@grpc//:grpc++",
        "@protobuf",
    ],
)

cc_library(
    name = "grpc_server",
    srcs = [
        "grpc_server.cc",
        "library_server.cc",
    ],
    hdrs = [
        "grpc_server.h",
        "library_server.h",
    ],
    deps = [
        ":calls",
        "//base:grpc_deadline",
        "//base:monotonic_time",
        "//base:pure",
        "//base:status_macros",
        "//rpc",
        "//rpc:library_service",
        "//rpc:standard_services",
        "//server/answer:request_gate",
        "//server/codec:payload_codec",
        "//server/engine:engine_interface",
        "//server/frontend/http2",
        "//server/net",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:time",
        "@grpc//:grpc++",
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
        ":grpc_server",
        "//base:monotonic_time",
        "//base:pure",
        "//proto/holdfast/v1",
        "//server/frontend:fake_engine",
        "//server/frontend/http2",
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
