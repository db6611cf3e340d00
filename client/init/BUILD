load("//tools/build:joined.bzl", "release_sources")

package(default_visibility = ["//client/cli:__pkg__"])

release_sources()

cc_library(
    name = "init_command",
    srcs = [
        "init_command.cc",
        "starters.h",
    ],
    hdrs = ["init_command.h"],
    deps = [
        "//base:text",
        "@absl//:status",
        "@absl//:strings",
        "@cli11",
    ],
)
