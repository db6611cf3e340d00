load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:joined.bzl", "release_sources")

package(default_visibility = ["//visibility:public"])

release_sources()

cc_library(
    name = "address",
    srcs = ["address.cc"],
    hdrs = ["address.h"],
    deps = ["@absl//:strings"],
)

cc_library(
    name = "config_file",
    srcs = ["config_file.cc"],
    hdrs = ["config_file.h"],
    deps = [
        "//base:status_macros",
        "//base:text",
        "@absl//:status",
        "@absl//:strings",
        "@cli11",
    ],
)

cc_test(
    name = "config_file_test",
    size = "small",
    srcs = ["config_file_test.cc"],
    deps = [
        ":config_file",
        "@gtest//:gtest_main",
    ],
)

holdfast_fuzz_test(
    name = "config_fuzz",
    srcs = ["config_fuzz.cc"],
    corpus = "testdata/config_corpus",
    deps = [
        ":config_file",
        "//base:pure",
        "//base:text",
        "@absl//:status",
        "@absl//:strings",
    ],
)

cc_library(
    name = "serve_config",
    srcs = [
        "serve_config.cc",
        "serve_settings.cc",
        "serve_settings.h",
        "serve_sources.cc",
        "serve_sources.h",
        "tls_config.cc",
    ],
    hdrs = [
        "serve_config.h",
        "tls_config.h",
    ],
    deps = [
        ":address",
        ":config_file",
        ":member_address",
        "//base:status_macros",
        "//base:text",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:time",
        "@cli11",
    ],
)

cc_library(
    name = "log_format",
    srcs = ["log_format.cc"],
    hdrs = ["log_format.h"],
    deps = [
        "//base:text",
        "@spdlog",
    ],
)

cc_test(
    name = "log_format_test",
    size = "small",
    srcs = ["log_format_test.cc"],
    deps = [
        ":log_format",
        "@gtest//:gtest_main",
        "@spdlog",
    ],
)

cc_library(
    name = "dropin_config",
    srcs = ["dropin_config.cc"],
    hdrs = ["dropin_config.h"],
    deps = [
        "//base:version",
        "@absl//:strings",
        "@absl//:time",
    ],
)

cc_library(
    name = "recover_config",
    srcs = ["recover_config.cc"],
    hdrs = ["recover_config.h"],
    deps = ["@cli11"],
)

cc_test(
    name = "recover_config_test",
    size = "small",
    srcs = ["recover_config_test.cc"],
    deps = [
        ":recover_config",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "dropin_config_test",
    size = "small",
    srcs = ["dropin_config_test.cc"],
    deps = [
        ":dropin_config",
        "@absl//:time",
        "@gtest//:gtest_main",
    ],
)

cc_test(
    name = "serve_config_test",
    size = "small",
    srcs = ["serve_config_test.cc"],
    data = ["//docs:operations.md"],
    deps = [
        ":serve_config",
        "@absl//:time",
        "@gtest//:gtest_main",
    ],
)

cc_library(
    name = "member_address",
    srcs = ["member_address.cc"],
    hdrs = ["member_address.h"],
    deps = [
        "@absl//:status",
        "@absl//:strings",
    ],
)

cc_test(
    name = "member_address_test",
    size = "small",
    srcs = ["member_address_test.cc"],
    deps = [
        ":member_address",
        "@absl//:status",
        "@gtest//:gtest_main",
    ],
)

cc_library(
    name = "logging",
    srcs = ["logging.cc"],
    hdrs = ["logging.h"],
    deps = [
        ":log_format",
        "//base:text",
        "//server/net",
        "@absl//:strings",
        "@absl//:time",
        "@grpc//:grpc++",
        "@nlohmann_json//:json",
        "@protobuf",
        "@spdlog",
    ],
)
