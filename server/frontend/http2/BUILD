load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:joined.bzl", "release_sources")

package(default_visibility = ["//visibility:public"])

release_sources()

cc_library(
    name = "session",
    srcs = [
        "grpc_headers.cc",
        "http2_call.cc",
        "http2_session.cc",
        "message_reader.cc",
    ],
    hdrs = [
        "buffer_pool.h",
        "grpc_headers.h",
        "http2_call.h",
        "http2_session.h",
        "message_reader.h",
    ],
    deps = [
        "//base:executor",
        "//base:pure",
        "//rpc",
        "//rpc:call_driver",
        "//server/net",
        "@absl//:containers",
        "@absl//:strings",
        "@nghttp2",
        "@zlib",
    ],
)

cc_library(
    name = "http2",
    srcs = [
        "grpc_listener.cc",
        "http2_server.cc",
    ],
    hdrs = [
        "grpc_listener.h",
        "http2_server.h",
    ],
    deps = [
        ":session",
        "//base:monotonic_time",
        "//base:status_macros",
        "//rpc",
        "//rpc:call_driver",
        "//server/net",
        "//server/net:event_loop",
        "@absl//:status",
        "@absl//:synchronization",
        "@spdlog",
    ],
)

holdfast_fuzz_test(
    name = "session_fuzz",
    srcs = ["session_fuzz.cc"],
    corpus = "testdata/corpus",
    deps = [
        ":session",
        "//base:executor",
        "//base:pure",
        "//base:timer_heap",
        "//rpc",
        "//rpc:standard_services",
        "@protobuf",
    ],
)
