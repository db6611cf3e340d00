load("//tools/build:package.bzl", "holdfast_library", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    exclude = [
        "push_secret.cc",
        "push_secret.h",
    ],
    test_deps = ["//server/engine/testing:fake_engine"],
    unit = "services",
    deps = [
        ":secret",
        "//base",
        "//base:pure",
        "//base/warnings",
        "//queue",
        "//server/api",
        "//server/config",
        "//server/engine",
        "//server/engine/codec",
        "//server/net/http_client:values",
        "//server/services/push",
        "//server/services/push/http:rules",
        "@absl",
    ],
)

# Separate, because the command line checks secrets too.
holdfast_library(
    name = "secret",
    srcs = ["push_secret.cc"],
    hdrs = ["push_secret.h"],
    unit = "services",
    deps = [
        "//base:pure",
        "//server/engine/codec",
        "@absl",
        "@openssl",
    ],
)
