load("//tools/build:joined.bzl", "release_sources")

package(default_visibility = ["//visibility:public"])

release_sources()

# What frontends include.
cc_library(
    name = "engine_interface",
    hdrs = [
        "engine.h",
        "wall_shift.h",
    ],
    deps = [
        "//base:pure",
        "//queue",
        "//server/codec:command_codec",
        "//server/codec:payload_ref",
        "@absl//:functional",
        "@absl//:status",
        "@absl//:time",
    ],
)

cc_library(
    name = "failed_result",
    hdrs = ["failed_result.h"],
    deps = [
        ":engine_interface",
        "@absl//:status",
        "@absl//:time",
    ],
)
