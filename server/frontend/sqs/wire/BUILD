load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/api/security:sqs_test"],
    unit = "daemon",
    deps = [
        "//base",
        "//base:pure",
        "//server/frontend/json:tokens",
        "@absl",
        "@openssl",
    ],
)

[holdfast_fuzz_test(
    name = name + "_fuzz",
    srcs = [name + "_fuzz.cc"],
    corpus = "testdata/corpus/" + name,
    deps = [
        ":wire",
        "//base",
        "//base:pure",
    ],
) for name in [
    "parameters",
    "signature",
]]
