load("//tools/build:package.bzl", "holdfast_library", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = [
        "//tests/api/cli:children_test",
        "//tests/api/cli:groups_test",
        "//tests/api/cli:history_test",
        "//tests/api/cli:keys_test",
        "//tests/api/cli:overrides_test",
        "//tests/api/cli:service_stop_test",
        "//tests/api/cli:warnings_test",
        "//tests/api/cli:workflows_test",
        "//tests/api/manage:transit_test",
        "//tests/api/manage:why_test",
        "//tests/cluster:cli_test",
        "//tests/cluster:text_test",
    ],
    exclude = [
        "batch_enqueuer.*",
        "child_process.*",
        "credential_flags.*",
        "default_roots.*",
        "job_line.*",
        "line_jobs.*",
        "main.cc",
        "missing_lines.*",
        "output_pipe.*",
        "process_group.*",
        "terminal.*",
        "typed_time.*",
    ],
    private = [
        "batch_commands.h",
        "finish_command.h",
        "follow_ups.h",
        "health_command.h",
        "history_output.h",
        "label_flags.h",
        "result_flags.h",
        "task_commands.h",
        "tree_command.h",
        "why_output.h",
    ],
    unit = "cold",
    deps = [
        ":credential_flags",
        ":per_job",
        ":terminal",
        "//base",
        "//base:monotonic_time",
        "//base:pure",
        "//base/warnings",
        "//cli/bench",
        "//cli/init",
        "//client",
        "//proto/grpc:standard",
        "//proto/holdfast/manage/v1:manage",
        "//proto/holdfast/push/v1:push",
        "//proto/holdfast/v1",
        "//queue",
        "//server/config",
        "//server/engine/codec",
        "//server/frontend/beanstalk/binlog",
        "//server/net/http_client:values",
        "//server/services/push/http:rules",
        "//server/services/push/settings:secret",
        "@absl",
        "@cli11",
        "@nlohmann_json//:json",
        "@protobuf",
        "@xxhash",
    ],
)

# Separate, because it runs for each job, and the release optimizes the cold unit less.
holdfast_library(
    name = "per_job",
    srcs = [
        "batch_enqueuer.cc",
        "child_process.cc",
        "job_line.cc",
        "line_jobs.cc",
        "missing_lines.cc",
        "output_pipe.cc",
        "process_group.cc",
        "typed_time.cc",
    ],
    hdrs = [
        "batch_enqueuer.h",
        "child_process.h",
        "job_line.h",
        "line_jobs.h",
        "missing_lines.h",
        "output_pipe.h",
        "process_group.h",
        "typed_time.h",
    ],
    unit = "daemon",
    visibility = ["//visibility:private"],
    deps = [
        "//base",
        "//base:monotonic_time",
        "//base:pure",
        "//client",
        "//proto/holdfast/v1",
        "//server/services/schedule:time_zones",
        "@absl",
        "@nlohmann_json//:json",
    ],
)

# Separate, because //cli/bench uses it too.
holdfast_library(
    name = "credential_flags",
    srcs = [
        "credential_flags.cc",
        "default_roots.cc",
        "default_roots.h",
    ],
    hdrs = ["credential_flags.h"],
    unit = "cold",
    deps = [
        "//base",
        "//client",
        "//server/net/tls:system_roots",
        "@absl",
        "@cli11",
        "@grpc//:grpc++",
    ],
)

# Separate for the same reason.
holdfast_library(
    name = "terminal",
    srcs = ["terminal.cc"],
    hdrs = ["terminal.h"],
    unit = "cold",
    deps = ["@absl"],
)

# //server:holdfast is built from it.
exports_files(["main.cc"])
