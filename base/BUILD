load("//tools/build:joined.bzl", "release_sources")

package(default_visibility = ["//visibility:public"])

release_sources()

# Read by the test of the table of mutants.
exports_files(["mutant.h"])

cc_library(
    name = "pure",
    srcs = [
        "check.cc",
        "mutant.cc",
    ],
    hdrs = [
        "check.h",
        "coding.h",
        "mutant.h",
        "prng.h",
        "shrink.h",
        "string_hash.h",
        "types.h",
    ],
    # Nothing that is shipped is built with it: see mutant.h.
    defines = select({
        ":mutants": ["HOLDFAST_MUTANTS"],
        "//conditions:default": [],
    }),
)

config_setting(
    name = "mutants",
    define_values = {"mutants": "on"},
)

# What no platform has: a target that only makes sense with mutants asks for it without them, and is
# skipped then.
constraint_setting(name = "mutants_setting")

constraint_value(
    name = "only_with_mutants",
    constraint_setting = ":mutants_setting",
)

# Linked whole: it also makes the timed waits of Abseil and gRPC monotonic.
cc_library(
    name = "monotonic_time",
    srcs = ["monotonic_waits.cc"],
    hdrs = ["monotonic_time.h"],
    deps = [
        ":pure",
        "@absl//:base",
        "@absl//:synchronization",
        "@absl//:time",
    ],
    alwayslink = True,
)

cc_library(
    name = "disk_space",
    srcs = ["disk_space.cc"],
    hdrs = ["disk_space.h"],
)

cc_library(
    name = "grpc_deadline",
    hdrs = ["grpc_deadline.h"],
    deps = [
        ":monotonic_time",
        "@absl//:time",
        "@grpc//:grpc++",
    ],
)

cc_test(
    name = "monotonic_waits_test",
    size = "small",
    srcs = ["monotonic_waits_test.cc"],
    deps = [
        ":grpc_deadline",
        ":monotonic_time",
        "//base/testing:wall_clock",
        "@absl//:synchronization",
        "@absl//:time",
        "@grpc//:grpc++",
        "@gtest//:gtest_main",
    ],
)

cc_library(
    name = "executor",
    hdrs = ["executor.h"],
    deps = ["@absl//:functional"],
)

cc_library(
    name = "timer_heap",
    hdrs = ["timer_heap.h"],
    deps = [":executor"],
)

cc_library(
    name = "status_macros",
    hdrs = ["status_macros.h"],
    deps = ["@absl//:status"],
)

cc_library(
    name = "disk_full",
    hdrs = ["disk_full.h"],
    deps = ["@absl//:status"],
)

cc_library(
    name = "errno_status",
    srcs = ["errno_status.cc"],
    hdrs = ["errno_status.h"],
    deps = [
        ":disk_full",
        "@absl//:status",
    ],
)

cc_library(
    name = "crc32c",
    srcs = ["crc32c.cc"],
    hdrs = ["crc32c.h"],
)

cc_test(
    name = "crc32c_test",
    size = "small",
    srcs = ["crc32c_test.cc"],
    deps = [
        ":crc32c",
        ":pure",
        "@gtest//:gtest_main",
    ],
)

cc_library(
    name = "spare_poller",
    srcs = ["spare_poller.cc"],
    hdrs = ["spare_poller.h"],
    deps = [
        "@absl//:synchronization",
        "@grpc//:grpc++",
    ],
)

cc_test(
    name = "spare_poller_test",
    size = "small",
    srcs = ["spare_poller_test.cc"],
    deps = [
        ":spare_poller",
        "@absl//:base",
        "@absl//:strings",
        "@absl//:synchronization",
        "@grpc//:grpc++",
        "@gtest//:gtest_main",
    ],
)

cc_library(
    name = "version",
    hdrs = ["version.h"],
)

# Text that people write and read: safe to show, and read the same wherever it comes from.
cc_library(
    name = "text",
    srcs = [
        "input_file.cc",
        "printable.cc",
        "quantity.cc",
        "text_lines.cc",
        "utf8.cc",
    ],
    hdrs = [
        "input_file.h",
        "printable.h",
        "quantity.h",
        "text_lines.h",
        "utf8.h",
    ],
    deps = [
        ":errno_status",
        ":pure",
        ":status_macros",
        "@absl//:status",
        "@absl//:strings",
        "@absl//:time",
    ],
)

cc_test(
    name = "text_test",
    size = "small",
    srcs = [
        "input_file_test.cc",
        "printable_test.cc",
        "quantity_test.cc",
        "text_lines_test.cc",
    ],
    deps = [
        ":text",
        "@absl//:status",
        "@absl//:time",
        "@gtest//:gtest_main",
    ],
)
