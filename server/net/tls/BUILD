load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:package.bzl", "holdfast_library", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/api/tls:ports_test"],
    exclude = ["system_roots.*"],
    unit = "services",
    deps = [
        "//base",
        "//base:logging",
        "//base:metrics_text",
        "//base:monotonic_time",
        "//base:pure",
        "//replication/transport",
        "//server/config",
        "//server/net",
        "@absl",
        "@grpc//:grpc++",
        "@openssl",
    ],
)

# Separate, because the command line uses it too.
holdfast_library(
    name = "system_roots",
    srcs = ["system_roots.cc"],
    hdrs = ["system_roots.h"],
    unit = "cold",
)

holdfast_fuzz_test(
    name = "tls_fuzz",
    srcs = ["tls_fuzz.cc"],
    corpus = "testdata/corpus",
    deps = [
        ":tls",
        "//base:pure",
    ],
)
