load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = [
        "//tests/api/http2:calls_test",
        "//tests/api/http2:limits_test",
    ],
    test_deps = [
        "//base/testing",
        "@protobuf",
        "@zlib",
    ],
    unit = "api",
    deps = [
        "//base",
        "//base:logging",
        "//base:monotonic_time",
        "//base:pure",
        "//rpc",
        "//server/net",
        "//server/net/blocks",
        "@absl",
        "@nghttp2",
        "@spdlog",
    ],
)

holdfast_fuzz_test(
    name = "session_fuzz",
    srcs = ["session_fuzz.cc"],
    corpus = "testdata/corpus",
    deps = [
        ":http2",
        "//base",
        "//base:pure",
        "//rpc",
        "@protobuf",
    ],
)
