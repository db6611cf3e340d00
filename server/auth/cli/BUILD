load("//tools/build:joined.bzl", "release_sources")

package(default_visibility = ["//visibility:public"])

release_sources()

cc_library(
    name = "token_commands",
    srcs = ["token_commands.cc"],
    hdrs = ["token_commands.h"],
    deps = [
        "//base:status_macros",
        "//base:text",
        "//client",
        "//client:duration",
        "//client/cli",
        "//client/cli:values",
        "//proto/holdfast/auth/v1:auth",
        "//server/auth:calendar",
        "//server/auth:disk_proof",
        "@absl//:status",
        "@absl//:strings",
        "@cli11",
        "@nlohmann_json//:json",
    ],
)
