load("//tools/build:package.bzl", "holdfast_library", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = [
        "//tests/integration:cli_test",
        "//tests/integration:text_test",
    ],
    exclude = ["credential_flags.*"],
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
        "//client",
        "//client/bench",
        "//client/binlog",
        "//client/init",
        "//proto/grpc:standard",
        "//proto/holdfast/manage/v1:manage",
        "//proto/holdfast/v1",
        "@absl",
        "@cli11",
        "@nlohmann_json//:json",
        "@xxhash",
    ],
)

# Separate, because //client/bench uses it too.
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
