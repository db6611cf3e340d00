load("//tools/build:package.bzl", "holdfast_library", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = [
        "//tests/cluster:cli_test",
        "//tests/cluster:text_test",
    ],
    exclude = [
        "credential_flags.*",
        "main.cc",
    ],
    private = [
        "batch_enqueuer.h",
        "health_command.h",
        "task_commands.h",
    ],
    unit = "cold",
    deps = [
        ":credential_flags",
        "//base",
        "//base:monotonic_time",
        "//base:pure",
        "//cli/bench",
        "//cli/init",
        "//client",
        "//proto/grpc:standard",
        "//proto/holdfast/manage/v1:manage",
        "//proto/holdfast/v1",
        "//queue",
        "//server/frontend/beanstalk/binlog",
        "@absl",
        "@cli11",
        "@nlohmann_json//:json",
        "@protobuf",
        "@xxhash",
    ],
)

# Separate, because //cli/bench uses it too.
holdfast_library(
    name = "credential_flags",
    srcs = ["credential_flags.cc"],
    hdrs = ["credential_flags.h"],
    unit = "cold",
    deps = [
        "//base",
        "//client",
        "@absl",
        "@cli11",
    ],
)

# //server:holdfast is built from it.
exports_files(["main.cc"])
