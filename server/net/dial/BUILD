load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:package.bzl", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = [
        "//replication/transport:peer_transport_test",
        "//tests/api/tls:cluster_test",
    ],
    test_deps = ["//server/net/tls"],
    unit = "api",
    deps = [
        "//base",
        "//base:pure",
        "//replication/transport",
        "//server/net",
        "//server/net/blocks",
        "//server/net/http2",
        "@absl",
        "@grpc//:grpc++",
        "@nghttp2",
    ],
)

holdfast_fuzz_test(
    name = "client_session_fuzz",
    srcs = ["client_session_fuzz.cc"],
    corpus = "testdata/corpus",
    deps = [
        ":dial",
        "//base:pure",
    ],
)
