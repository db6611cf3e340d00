load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:joined.bzl", "release_sources")
load("//tools/build:python.bzl", "holdfast_python_test")

package(default_visibility = ["//visibility:public"])

release_sources()

cc_library(
    name = "http_message",
    srcs = ["http_message.cc"],
    hdrs = ["http_message.h"],
    deps = [
        "//base:text",
        "@absl//:status",
        "@nlohmann_json//:json",
    ],
)

cc_library(
    name = "http_parser",
    srcs = ["http_parser.cc"],
    hdrs = ["http_parser.h"],
    # As in the release. Beast 1.81 wrongly asserts when an empty chunked body arrives in pieces.
    local_defines = ["BOOST_DISABLE_ASSERTS"],
    deps = [
        ":http_message",
        "@absl//:strings",
        "@boost//:beast",
    ],
)

cc_library(
    name = "http_server",
    srcs = [
        "http_connection.cc",
        "http_server.cc",
    ],
    hdrs = [
        "http_connection.h",
        "http_server.h",
    ],
    deps = [
        ":http_message",
        ":http_parser",
        "//base:monotonic_time",
        "//rpc",
        "//server/net",
        "//server/net:event_loop",
        "@absl//:containers",
        "@absl//:strings",
        "@absl//:synchronization",
    ],
)

cc_library(
    name = "json_mapping",
    srcs = ["json_mapping.cc"],
    hdrs = ["json_mapping.h"],
    deps = [
        ":http_message",
        "//base:status_macros",
        "//base:text",
        "//proto/google/rpc",
        "//server/answer:outcome_table",
        "@absl//:base",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@grpc//:grpc++",
        "@nlohmann_json//:json",
        "@protobuf",
    ],
)

cc_library(
    name = "json_api",
    srcs = ["json_api.cc"],
    hdrs = ["json_api.h"],
    deps = [
        ":http_message",
        ":json_mapping",
        "//rpc",
        "//rpc:call_driver",
        "//server/answer:failure",
        "//server/net:event_loop",
        "@absl//:base",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
    ],
)

holdfast_fuzz_test(
    name = "request_fuzz",
    srcs = ["request_fuzz.cc"],
    corpus = "testdata/corpus",
    deps = [
        ":http_parser",
        ":json_mapping",
        "//base:pure",
        "//proto/holdfast/v1",
    ],
)

holdfast_python_test(
    name = "openapi_test",
    size = "small",
    args = ["--check"],
    data = [
        "//docs:openapi.json",
        "//proto/google/rpc:sources",
        "//proto/holdfast/auth/v1:sources",
        "//proto/holdfast/manage/v1:sources",
        "//proto/holdfast/schedule/v1:sources",
        "//proto/holdfast/v1:sources",
    ],
    main = "openapi.py",
)

cc_library(
    name = "http_auth",
    srcs = ["http_auth.cc"],
    hdrs = ["http_auth.h"],
    deps = [
        ":http_message",
        ":json_mapping",
        "//rpc",
        "//server/auth:gatekeeper",
        "@absl//:strings",
        "@nlohmann_json//:json",
    ],
)
