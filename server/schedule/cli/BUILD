load("//tools/build:joined.bzl", "release_sources")

package(default_visibility = ["//visibility:public"])

release_sources()

cc_library(
    name = "schedule_commands",
    srcs = [
        "schedule_commands.cc",
        "schedule_output.cc",
    ],
    hdrs = [
        "schedule_commands.h",
        "schedule_output.h",
    ],
    deps = [
        "//base:status_macros",
        "//base:text",
        "//client/cli",
        "//client/cli:values",
        "//client:duration",
        "//proto/holdfast/schedule/v1:schedule",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:time",
        "@nlohmann_json//:json",
    ],
)
