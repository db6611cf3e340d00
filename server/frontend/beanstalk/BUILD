load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:package.bzl", "holdfast_library", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    copts = ["-Wno-maybe-uninitialized"],
    end_to_end = ["//tests/conformance:holdfast_test"],
    spare_units = 1,
    test_deps = [
        ":test_support",
        "//server/frontend",
    ],
    unit = "shard",
    deps = [
        "//base",
        "//base:monotonic_time",
        "//base:pure",
        "//queue",
        "//server/answer",
        "//server/auth",
        "//server/codec",
        "//server/engine",
        "//server/manage",
        "//server/net",
        "@absl",
        "@spdlog",
    ],
)

holdfast_library(
    name = "test_support",
    hdrs = ["testing/client.h"],
    deps = ["//base:pure"],
)

holdfast_fuzz_test(
    name = "parser_fuzz",
    srcs = ["parser_fuzz.cc"],
    corpus = "testdata/corpus",
    deps = [
        ":beanstalk",
        "//base:pure",
        "//queue",
    ],
)
