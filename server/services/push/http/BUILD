load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:package.bzl", "holdfast_library", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/api/push:push_test"],
    exclude = [
        "push_header_rules.cc",
        "push_header_rules.h",
    ],
    test_deps = ["@curl"],
    unit = "services",
    deps = [
        ":rules",
        "//base",
        "//base:logging",
        "//base:pure",
        "//queue",
        "//replication/transport",
        "//server/config",
        "//server/engine/codec",
        "//server/net",
        "//server/net/http_client",
        "//server/net/http_client:values",
        "//server/net/tls",
        "//server/services/push",
        "@absl",
        "@openssl",
    ],
)

# For the code that checks settings.
holdfast_library(
    name = "rules",
    srcs = ["push_header_rules.cc"],
    hdrs = ["push_header_rules.h"],
    unit = "services",
    deps = [
        "//base",
        "@absl",
    ],
)

holdfast_fuzz_test(
    name = "push_header_rules_fuzz",
    srcs = ["push_header_rules_fuzz.cc"],
    corpus = "testdata/corpus",
    deps = [
        ":rules",
        "//base:pure",
    ],
)
