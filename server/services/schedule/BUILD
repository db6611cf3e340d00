load("//tools/build:fuzz.bzl", "holdfast_fuzz_test")
load("//tools/build:package.bzl", "holdfast_library", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    end_to_end = ["//tests/api/features:schedules_test"],
    exclude = [
        "cron.*",
        "cron_dialects.*",
        "cron_field.*",
        "doubtful_schedules.*",
        "schedule_spec.*",
        "system_zones.*",
        "tick_plan.*",
        "ticker.*",
        "time_zones.*",
        "timetable.*",
        "zone_data.h",
    ],
    test_deps = [
        ":zone_data",
        "//server/engine/codec",
    ],
    unit = "services",
    deps = [
        ":ticking",
        ":time_zones",
        "//base",
        "//base:pure",
        "//base/warnings",
        "//proto/holdfast/schedule/v1:schedule",
        "//queue",
        "//rpc",
        "//server/api",
        "//server/auth",
        "//server/engine",
        "//server/engine/node",
        "@absl",
        "@spdlog",
    ],
)

# Separate, so that the simulator does not depend on gRPC.
holdfast_library(
    name = "ticking",
    srcs = [
        "cron.cc",
        "cron_dialects.cc",
        "cron_field.cc",
        "doubtful_schedules.cc",
        "schedule_spec.cc",
        "tick_plan.cc",
        "ticker.cc",
        "timetable.cc",
    ],
    hdrs = [
        "cron.h",
        "cron_dialects.h",
        "cron_field.h",
        "doubtful_schedules.h",
        "schedule_spec.h",
        "tick_plan.h",
        "ticker.h",
        "timetable.h",
    ],
    unit = "services",
    deps = [
        ":time_zones",
        "//base",
        "//base:pure",
        "//queue",
        "//server/engine",
        "//server/engine/codec",
        "//server/engine/shard",
        "//server/engine/shard/pacing",
        "@absl",
    ],
)

# Separate, because the command line uses it too.
holdfast_library(
    name = "time_zones",
    srcs = [
        "system_zones.cc",
        "time_zones.cc",
    ],
    hdrs = [
        "system_zones.h",
        "time_zones.h",
    ],
    unit = "services",
    deps = [
        ":zone_data",
        "//base",
        "@absl",
    ],
)

genrule(
    name = "embed_zones",
    srcs = [
        "embed_zones.py",
        "@tzdata//:tzdata.zi",
        "@tzdata//:zones",
    ],
    outs = ["zone_data.cc"],
    cmd = "/usr/bin/python3 $(location embed_zones.py) $(location @tzdata//:tzdata.zi) > $@",
)

cc_library(
    name = "zone_data",
    srcs = ["zone_data.cc"],
    hdrs = ["zone_data.h"],
)

holdfast_fuzz_test(
    name = "schedule_fuzz",
    srcs = ["schedule_fuzz.cc"],
    corpus = "testdata/corpus",
    deps = [
        ":ticking",
        ":time_zones",
        "//base:pure",
    ],
)
