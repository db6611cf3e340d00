load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/api/tls:ports_test"],
    unit = "services",
    deps = [
        "//base",
        "//base:logging",
        "//base:metrics_text",
        "//base:pure",
        "//replication/transport",
        "//server/config",
        "//server/net",
        "@absl",
        "@grpc//:grpc++",
        "@openssl",
    ],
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
