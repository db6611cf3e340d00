load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:joined.bzl", "release_sources")

package(default_visibility = ["//visibility:public"])

release_sources()

cc_library(
    name = "library",
    srcs = ["library.cc"],
    hdrs = ["library.h"],
    deps = [
        "//base:pure",
        "@openssl",
    ],
)

cc_library(
    name = "pem",
    srcs = [
        "node_name.cc",
        "pem.cc",
    ],
    hdrs = [
        "node_name.h",
        "pem.h",
    ],
    deps = [
        "//base:pure",
        "//base:status_macros",
        "//base:text",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:time",
        "@openssl",
    ],
)

cc_library(
    name = "authority",
    srcs = [
        "authority.cc",
        "certificate_directory.cc",
    ],
    hdrs = [
        "authority.h",
        "certificate_directory.h",
    ],
    deps = [
        ":pem",
        "//base:errno_status",
        "//base:pure",
        "//base:status_macros",
        "//base:text",
        "//server/config:address",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:time",
        "@openssl",
    ],
)

cc_library(
    name = "session",
    srcs = [
        "server_session.cc",
        "tls_context.cc",
    ],
    hdrs = [
        "server_session.h",
        "tls_context.h",
    ],
    deps = [
        ":pem",
        "//base:pure",
        "//base:status_macros",
        "//server/net",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:time",
        "@openssl",
    ],
)

cc_library(
    name = "node_tls",
    srcs = [
        "listener_tls.cc",
        "member_dialer.cc",
        "node_tls.cc",
        "watched_certificate.cc",
    ],
    hdrs = [
        "listener_tls.h",
        "member_dialer.h",
        "node_tls.h",
        "watched_certificate.h",
    ],
    deps = [
        ":pem",
        ":session",
        "//base:status_macros",
        "//base:text",
        "//replication/transport:address_book",
        "//server/config:logging",
        "//server/config:serve_config",
        "//server/metrics:meters",
        "//server/net",
        "@absl//:base",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:synchronization",
        "@absl//:time",
        "@grpc//:grpc++",
    ],
)

holdfast_fuzz_test(
    name = "tls_fuzz",
    srcs = ["tls_fuzz.cc"],
    corpus = "testdata/corpus",
    deps = [
        ":authority",
        ":pem",
        ":session",
        "//base:pure",
    ],
)
