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
        "//tests/api/cli:topics_test",
        "//tests/api/cli:warnings_test",
        "//tests/api/cli:workflows_test",
        "//tests/api/features:push_settings_test",
        "//tests/api/manage:transit_test",
        "//tests/api/manage:why_test",
        "//tests/api/manage:workflow_events_test",
        "//tests/cluster:cli_test",
        "//tests/cluster:text_test",
    ],
    exclude = [
        "flags/credential_flags.*",
        "flags/default_roots.*",
        "flags/terminal.*",
        "flags/typed_time.*",
        "jobs/batch_enqueuer.*",
        "jobs/job_line.*",
        "jobs/line_jobs.*",
        "jobs/missing_lines.*",
        "main.cc",
        "output/output_pipe.*",
        "work/child_process.*",
        "work/process_group.*",
    ],
    folders = [
        "cluster",
        "flags",
        "jobs",
        "output",
        "push",
        "queues",
        "work",
    ],
    private = [
        "cluster/health_command.h",
        "flags/label_flags.h",
        "jobs/batch_commands.h",
        "jobs/finish_command.h",
        "jobs/follow_ups.h",
        "jobs/result_flags.h",
        "jobs/send_command.h",
        "jobs/task_commands.h",
        "jobs/tree_command.h",
        "jobs/why_output.h",
        "output/history_output.h",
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
        "flags/typed_time.cc",
        "jobs/batch_enqueuer.cc",
        "jobs/job_line.cc",
        "jobs/line_jobs.cc",
        "jobs/missing_lines.cc",
        "output/output_pipe.cc",
        "work/child_process.cc",
        "work/process_group.cc",
    ],
    hdrs = [
        "flags/typed_time.h",
        "jobs/batch_enqueuer.h",
        "jobs/job_line.h",
        "jobs/line_jobs.h",
        "jobs/missing_lines.h",
        "output/output_pipe.h",
        "work/child_process.h",
        "work/process_group.h",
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
        "flags/credential_flags.cc",
        "flags/default_roots.cc",
        "flags/default_roots.h",
    ],
    hdrs = ["flags/credential_flags.h"],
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
    srcs = ["flags/terminal.cc"],
    hdrs = ["flags/terminal.h"],
    unit = "cold",
    deps = ["@absl"],
)

# //server:holdfast is built from it.
exports_files(["main.cc"])
