load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:joined.bzl", "release_sources")

package(default_visibility = ["//visibility:public"])

release_sources()

genrule(
    name = "embed_zones",
    srcs = ["embed_zones.py"],
    outs = ["zone_data.cc"],
    cmd = "/usr/bin/python3 $< /usr/share/zoneinfo > $@",
)

cc_library(
    name = "zone_data",
    srcs = ["zone_data.cc"],
    hdrs = ["zone_data.h"],
)

cc_library(
    name = "time_zones",
    srcs = ["time_zones.cc"],
    hdrs = ["time_zones.h"],
    deps = [
        ":zone_data",
        "@absl//:strings",
        "@absl//:time",
    ],
)

cc_library(
    name = "timetable",
    srcs = [
        "cron.cc",
        "tick_plan.cc",
        "timetable.cc",
    ],
    hdrs = [
        "cron.h",
        "tick_plan.h",
        "timetable.h",
    ],
    deps = [
        "//base:pure",
        "//base:status_macros",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:time",
    ],
)

cc_library(
    name = "schedule_spec",
    srcs = ["schedule_spec.cc"],
    hdrs = ["schedule_spec.h"],
    deps = [
        ":time_zones",
        ":timetable",
        "//base:pure",
        "//base:status_macros",
        "//queue",
        "//server/codec:payload_codec",
        "@absl//:status",
        "@absl//:time",
    ],
)

cc_library(
    name = "ticker",
    srcs = ["ticker.cc"],
    hdrs = ["ticker.h"],
    deps = [
        ":schedule_spec",
        ":timetable",
        "//base:executor",
        "//base:status_macros",
        "//queue",
        "//server/codec:command_codec",
        "//server/engine:engine_interface",
        "//server/engine:failed_result",
        "//server/shard",
        "@absl//:containers",
        "@absl//:status",
    ],
)

cc_library(
    name = "schedule_service",
    srcs = [
        "schedule_editor.cc",
        "schedule_messages.cc",
        "schedule_service.cc",
    ],
    hdrs = [
        "schedule_editor.h",
        "schedule_messages.h",
        "schedule_service.h",
    ],
    deps = [
        ":schedule_spec",
        ":time_zones",
        ":timetable",
        "//base:executor",
        "//base:pure",
        "//base:status_macros",
        "//proto/holdfast/schedule/v1:schedule",
        "//queue",
        "//rpc",
        "//server/answer:failure",
        "//server/auth:caller",
        "//server/engine:engine_interface",
        "//server/messages",
        "@absl//:status",
        "@absl//:strings",
    ],
)

cc_library(
    name = "recurring_jobs",
    srcs = ["recurring_jobs.cc"],
    hdrs = ["recurring_jobs.h"],
    deps = [
        ":schedule_service",
        ":ticker",
        "//base:text",
        "//rpc",
        "//server/node:node_engine",
        "@absl//:status",
        "@spdlog",
    ],
)

cc_test(
    name = "schedule_test",
    size = "small",
    srcs = ["schedule_test.cc"],
    deps = [
        ":schedule_spec",
        ":time_zones",
        ":timetable",
        ":zone_data",
        "@absl//:strings",
        "@absl//:time",
        "@gtest//:gtest_main",
    ],
)

holdfast_fuzz_test(
    name = "schedule_fuzz",
    srcs = ["schedule_fuzz.cc"],
    corpus = "testdata/corpus",
    deps = [
        ":schedule_spec",
        ":time_zones",
        ":timetable",
        "//base:pure",
    ],
)
