load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:package.bzl", "holdfast_library", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/api/push:push_test"],
    exclude = [
        "push_answer.h",
        "push_url.cc",
        "push_url.h",
    ],
    unit = "services",
    deps = [
        ":values",
        "//base",
        "//base:logging",
        "//base:pure",
        "//replication/transport",
        "//server/config",
        "//server/net",
        "//server/net/tls",
        "//server/net/tls:system_roots",
        "@absl",
        "@curl",
        "@openssl",
    ],
)

# Without libcurl, for the simulator and the code that checks settings.
holdfast_library(
    name = "values",
    srcs = ["push_url.cc"],
    hdrs = [
        "push_answer.h",
        "push_url.h",
    ],
    unit = "services",
    deps = [
        "//base",
        "//base:pure",
        "@absl",
    ],
)

holdfast_fuzz_test(
    name = "push_parsers_fuzz",
    srcs = ["push_parsers_fuzz.cc"],
    corpus = "testdata/corpus",
    deps = [
        ":http_client",
        ":values",
        "//base",
        "//base:pure",
        "//server/config",
        "@absl",
        "@curl",
    ],
)
