load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:package.bzl", "holdfast_library", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    copts = ["-Wno-maybe-uninitialized"],
    end_to_end = ["//tests/compat/conformance:holdfast_test"],
    spare_units = 1,
    test_deps = [
        ":test_support",
        "//server/engine/testing:fake_engine",
    ],
    unit = "shard",
    deps = [
        "//base",
        "//base:logging",
        "//base:monotonic_time",
        "//base:pure",
        "//queue",
        "//server/api",
        "//server/auth",
        "//server/engine",
        "//server/engine:hand_out",
        "//server/engine/codec",
        "//server/net",
        "//server/services/calls",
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
