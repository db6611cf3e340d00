load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/compat/sqs:json_test"],
    unit = "daemon",
    deps = [
        "//base",
        "//base:monotonic_time",
        "//base:pure",
        "//base/warnings",
        "//queue",
        "//rpc",
        "//server/api",
        "//server/auth",
        "//server/engine",
        "//server/engine:hand_out",
        "//server/engine/codec",
        "//server/frontend/sqs/wire",
        "//server/net/http",
        "//server/services/calls",
        "@absl",
        "@openssl",
        "@xxhash",
    ],
)

holdfast_fuzz_test(
    name = "actions_fuzz",
    srcs = ["actions_fuzz.cc"],
    corpus = "testdata/corpus",
    deps = [
        ":sqs",
        "//base",
        "//base:pure",
        "//server/engine/codec",
        "//server/frontend/sqs/wire",
    ],
)
