load("//tools/build:package.bzl", "holdfast_library", "holdfast_package")

package(default_visibility = ["//visibility:public"])

holdfast_package(
    exclude = [
        "check.*",
        "coding.h",
        "grpc_deadline.h",
        "line_writer.*",
        "log_format.*",
        "log_limit.h",
        "logging.*",
        "metrics_text.*",
        "monotonic_time.h",
        "monotonic_waits.cc",
        "mutant.*",
        "private_files.*",
        "prng.h",
        "shrink.h",
        "spare_poller.*",
        "stderr_log.*",
        "string_hash.h",
        "types.h",
    ],
    test_deps = [
        ":grpc",
        ":logging",
        ":monotonic_time",
        "//base/testing",
        "//base/testing:wall_clock",
        "@grpc//:grpc++",
        "@spdlog",
    ],
    unit = "log",
    deps = [
        ":pure",
        "@absl",
        "@boost//:utf",
    ],
)

# What the pure folders may use.
holdfast_library(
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
    defines = select({
        ":mutants": ["HOLDFAST_MUTANTS"],
        "//conditions:default": [],
    }),
    textual_hdrs = ["mutant_names.inc"],
    unit = "log",
)

genrule(
    name = "mutant_names",
    srcs = ["mutant.h"],
    outs = ["mutant_names.inc"],
    cmd = r"""sed -En '/^  kCount,/q; s/^  k([A-Z][A-Za-z0-9]*).*/"\1",/p' $< >$@""",
)

# Linked whole: it also makes the timed waits of Abseil and gRPC monotonic.
holdfast_library(
    name = "monotonic_time",
    srcs = ["monotonic_waits.cc"],
    hdrs = ["monotonic_time.h"],
    alwayslink = True,
    unit = "log",
    deps = [
        ":pure",
        "@absl",
    ],
)

# Separate, so that storage and replication do not depend on gRPC.
holdfast_library(
    name = "grpc",
    srcs = ["spare_poller.cc"],
    hdrs = [
        "grpc_deadline.h",
        "spare_poller.h",
    ],
    unit = "log",
    deps = [
        ":monotonic_time",
        "@absl",
        "@grpc//:grpc++",
    ],
)

# These three are separate, so that the client library does not contain them.
holdfast_library(
    name = "logging",
    srcs = [
        "line_writer.cc",
        "log_format.cc",
        "logging.cc",
        "stderr_log.cc",
    ],
    hdrs = [
        "line_writer.h",
        "log_format.h",
        "log_limit.h",
        "logging.h",
        "stderr_log.h",
    ],
    unit = "cold",
    deps = [
        ":base",
        "@absl",
        "@grpc//:grpc++",
        "@nlohmann_json//:json",
        "@protobuf",
        "@spdlog",
    ],
)

holdfast_library(
    name = "metrics_text",
    srcs = ["metrics_text.cc"],
    hdrs = ["metrics_text.h"],
    unit = "api",
    deps = ["@absl"],
)

holdfast_library(
    name = "private_files",
    srcs = ["private_files.cc"],
    hdrs = ["private_files.h"],
    unit = "daemon",
    deps = [
        ":base",
        "@absl",
    ],
)

# Read by the test of the table of mutants.
exports_files(["mutant.h"])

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
